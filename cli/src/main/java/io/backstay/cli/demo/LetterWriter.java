package io.backstay.cli.demo;

import io.backstay.device.Tools;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A program that writes a series of letters (text files) to an ext4 file system on the volume. To
 * avoid needing root, it edits the file system in an unmounted image file and then copies the image
 * to the volume.
 */
final class LetterWriter {
  /** Programs required in addition to those for the plain-volume demo. */
  static final List<String> PROGRAMS = List.of("nbdcopy");

  private static final long SIZE_BYTES = 64L << 20;

  /** Longer than the volume's cut interval, so that a cut falls between any two image copies. */
  private static final Duration REST = Duration.ofSeconds(3);

  private final Tools tools;
  private final Path directory;
  private final Path image;
  private String volume = "";

  LetterWriter(Tools tools, Path directory) {
    this.tools = tools;
    this.directory = directory;
    this.image = directory.resolve("letters.img");
  }

  void begin(String nbdUri) throws IOException, InterruptedException {
    volume = nbdUri;
    Files.createDirectories(directory);
    copyBallast();
    format();
  }

  /**
   * Writes filler data beyond the file system, so the backup lasts long enough to be interrupted.
   */
  private void copyBallast() throws IOException, InterruptedException {
    Path ballast = directory.resolve("ballast.img");
    String where = "seek=" + (SIZE_BYTES >> 20);
    tools.run("dd", "if=/dev/urandom", "of=" + ballast, "bs=1M", "count=32", where);
    tools.run("nbdcopy", ballast.toString(), volume);
  }

  private void format() throws IOException, InterruptedException {
    tools.run("mke2fs", "-q", "-t", "ext4", "-F", image.toString(), SIZE_BYTES / 1024 + "k");
    copy();
  }

  private void copy() throws IOException, InterruptedException {
    tools.run("nbdcopy", "--flush", image.toString(), volume);
  }

  /** Writes a letter, which is durable on the volume when this returns. */
  void write(long number, String text) throws IOException, InterruptedException {
    Path letter = directory.resolve("letter");
    Files.writeString(letter, text);
    tools.run(
        "debugfs", "-w", "-R", "write %s letter-%d".formatted(letter, number), image.toString());
    copy();
  }

  /**
   * Idle time before the mistake. Copying the file system takes a while, and a point in the middle
   * of a copy would show neither the old state nor the new one.
   */
  Duration restBeforeMistake() {
    return REST;
  }

  /**
   * Destroys all data on the volume.
   *
   * @return a description of the mistake
   */
  String makeMistake() throws IOException, InterruptedException {
    format();
    return "mkfs.ext4 on the wrong disk";
  }

  Map<Long, String> in(String nbdUri) throws IOException, InterruptedException {
    Path copy = directory.resolve("before.img");
    tools.run("nbdcopy", nbdUri, copy.toString());
    tools.run("e2fsck", "-fn", copy.toString());
    Path unpacked = Files.createDirectories(directory.resolve("before"));
    tools.run("debugfs", "-R", "rdump / " + unpacked, copy.toString());
    List<Path> letters;
    try (Stream<Path> files = Files.list(unpacked)) {
      letters = files.filter(Files::isRegularFile).toList();
    }
    Map<Long, String> rows = new TreeMap<>();
    for (Path letter : letters) {
      String name = letter.getFileName().toString();
      rows.put(Long.parseLong(name.replaceFirst("letter-", "")), Files.readString(letter));
    }
    return rows;
  }
}
