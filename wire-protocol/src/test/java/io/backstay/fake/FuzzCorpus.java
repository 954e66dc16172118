package io.backstay.fake;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * The inputs of a Jazzer target: its seeds, and every input that has made it fail. A target accepts
 * an input by returning, so it catches only the exceptions that its reader documents.
 */
public final class FuzzCorpus {
  private FuzzCorpus() {}

  /** A method {@code fuzzerTestOneInput}. */
  public interface Target {
    void run(byte[] input) throws Exception;
  }

  /** Runs the target with each file in its module's {@code src/test/resources/fuzz/CLASS}. */
  public static void replay(Class<?> test, Target target) throws Exception {
    try (Stream<Path> files =
        Files.list(Path.of("src/test/resources/fuzz", test.getSimpleName()))) {
      for (Path file : files.sorted().toList())
        try {
          target.run(Files.readAllBytes(file));
        } catch (RuntimeException e) {
          throw new AssertionError(file.toString(), e);
        }
    }
  }
}
