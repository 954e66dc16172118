package io.backstay.host.bucket;

import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.device.FileDirectory;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BucketSettings;
import io.backstay.platform.Directory;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;

/**
 * The settings of the group's buckets on the first host, one JSON file each. They contain secrets,
 * so they are among the operator's files. That also puts them into the recovery kit.
 */
public final class BucketSettingsStore {
  /** {@link GroupLayout#bucketsDirectory} as a kit names it. */
  private static final String DIRECTORY = "operator/buckets/";

  private static final String SUFFIX = ".json";

  private final GroupLayout layout;

  public BucketSettingsStore(GroupLayout layout) {
    this.layout = layout;
  }

  public boolean hasBuckets() {
    return Files.isDirectory(directory());
  }

  private Path directory() {
    return layout.bucketsDirectory();
  }

  /** The names of the buckets in use. Empty if they cannot be read, as by another user. */
  public List<String> names() {
    try {
      return all().stream()
          .filter(settings -> !settings.removed())
          .map(BucketSettings::name)
          .sorted()
          .toList();
    } catch (IOException e) {
      return List.of();
    }
  }

  /** Includes the buckets that were removed. */
  public List<BucketSettings> all() throws IOException {
    if (!hasBuckets()) return List.of();
    Directory files = FileDirectory.openOrCreate(directory());
    List<BucketSettings> all = new ArrayList<>();
    for (String name : files.list())
      if (name.endsWith(SUFFIX)) all.add(parse(name, files.read(name)));
    return all;
  }

  void write(BucketSettings settings) throws IOException {
    FileDirectory files = FileDirectory.openShared(directory());
    Files.setPosixFilePermissions(directory(), PosixFilePermissions.fromString("rwx------"));
    files.writeAtomically(
        fileOf(settings),
        Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(settings));
  }

  void delete(BucketSettings settings) throws IOException {
    FileDirectory.openOrCreate(directory()).delete(fileOf(settings));
  }

  /**
   * Named after the key, so that no later bucket can take the place of a key that is still needed.
   */
  private static String fileOf(BucketSettings settings) {
    return new BucketEncryptionKey(settings.key()).id() + SUFFIX;
  }

  static List<BucketSettings> readFromKit(RecoveryKit kit) throws IOException {
    List<BucketSettings> all = new ArrayList<>();
    for (var file : kit.files().entrySet())
      if (file.getKey().startsWith(DIRECTORY) && file.getKey().endsWith(SUFFIX))
        all.add(parse(file.getKey(), file.getValue()));
    return all;
  }

  /** The kit with other settings for one of its buckets. */
  static RecoveryKit replaceInKit(RecoveryKit kit, BucketSettings settings) throws IOException {
    return kit.with(
        DIRECTORY + fileOf(settings),
        Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(settings));
  }

  private static BucketSettings parse(String name, byte[] content) throws IOException {
    try {
      return Cbor.jsonMapper().readValue(content, BucketSettings.class);
    } catch (IOException e) {
      // The parser's message would quote the file, and so its secrets.
      throw new IOException(
          "the bucket settings in %s are damaged; restore them with 'backstay kit restore'"
              .formatted(name));
    }
  }
}
