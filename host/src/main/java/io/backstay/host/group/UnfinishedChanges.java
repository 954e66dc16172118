package io.backstay.host.group;

import io.backstay.device.FileDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Set;

/**
 * Marks the local changes that store a setting before it takes effect. Without the mark, an
 * interrupted one would look complete.
 */
public final class UnfinishedChanges {
  private final Path directory;

  public UnfinishedChanges(GroupLayout layout) {
    this.directory = layout.directory().resolve("run").resolve("unfinished");
  }

  public enum Kind {
    HOST,
    SERVER,
    VM,
    BUCKET,
    ATTACHMENT;

    /**
     * The mark of the named host, server, bucket or volume. One VM is named by its UUID, and all
     * VMs of a host by the host.
     */
    public String markOf(String name) {
      return name().toLowerCase(Locale.ROOT) + "." + name;
    }
  }

  public void begin(String mark) throws IOException {
    FileDirectory.openOrCreate(directory).writeAtomically(mark, new byte[0]);
  }

  public void finish(String mark) throws IOException {
    Files.deleteIfExists(directory.resolve(mark));
  }

  public Set<String> marks() throws IOException {
    return Files.isDirectory(directory)
        ? Set.copyOf(FileDirectory.openOrCreate(directory).list())
        : Set.of();
  }
}
