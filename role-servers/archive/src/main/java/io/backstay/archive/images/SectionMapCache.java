package io.backstay.archive.images;

import io.backstay.archive.diffs.SharedCache;
import java.io.IOException;

/** Looks up sections in maps as they were first read. Holds the maps for almost 8 TiB. */
final class SectionMapCache {
  private final SharedCache<Key, SectionMap> maps =
      new SharedCache<>(SectionMap.CACHE_BYTES, SectionMap::heapBytes);

  private record Key(long imageId, long index) {}

  SectionMap.Entry entryOf(ImageFiles image, long section) throws IOException {
    long index = section / SectionMap.SECTIONS;
    return maps.get(new Key(image.ref().id(), index), () -> image.readMap(index)).get(section);
  }
}
