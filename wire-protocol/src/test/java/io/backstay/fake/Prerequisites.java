package io.backstay.fake;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Fails a test whose tools are missing, because a skipped test would let the build pass. */
public final class Prerequisites {
  private static final String MISSING = " is missing; see scripts/install-test-tools.sh --help";

  private Prerequisites() {}

  /** Requires each program to be on the PATH or in an sbin directory. */
  public static void requirePrograms(String... programs) {
    String[] directories = (System.getenv("PATH") + ":/usr/sbin:/sbin").split(":");
    for (String program : programs)
      assertTrue(
          Stream.of(directories)
              .anyMatch(directory -> Files.isExecutable(Path.of(directory, program))),
          program + MISSING);
  }

  public static void requireRoot() {
    assertEquals("root", System.getProperty("user.name"), "this test must run as root");
  }

  /** The executable of the real Temporal server. */
  public static Path requireTemporal() {
    return requirePathIn("BACKSTAY_TEMPORAL");
  }

  /** The directory that contains the S3 servers {@code weed} and {@code garage}. */
  public static Path requireObjectStores() {
    return requirePathIn("BACKSTAY_OBJECT_STORES");
  }

  private static Path requirePathIn(String variable) {
    String path = System.getenv(variable);
    assertTrue(path != null && Files.exists(Path.of(path)), variable + "=" + path + MISSING);
    return Path.of(path);
  }
}
