package io.backstay.archive.images;

import io.backstay.platform.Directory;
import java.util.Optional;

/**
 * A full section file that a patch can link.
 *
 * @param name its name in {@code directory}, which may refer to another file by the time of the
 *     link
 * @param id see {@link SectionTable#fileId}
 */
record BaseSection(Directory directory, String name, long id) {

  /** The section's full file, unless that is unusable or has data after its table. */
  static Optional<BaseSection> of(ImageFiles image, Section section) {
    // A base's table must be at its end: the map does not know of the base until the commit.
    return section
        .fullFile()
        .filter(full -> full.tableEnd() == full.device().sizeBytes())
        .map(full ->
            new BaseSection(
                image.directory(),
                ImageFiles.fullFileName(section.table().number(), section.table().baseId()),
                full.table().fileId()));
  }
}
