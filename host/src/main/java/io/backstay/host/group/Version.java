package io.backstay.host.group;

import java.util.Optional;

/** The version of this program, read from its jar's manifest, and its build id. */
public final class Version {
  /** Set by the launcher. */
  public static final String BUILD = "backstay.build";

  /**
   * Name, version and build, as this process reports them. Two processes report the same text only
   * if they have the same code.
   */
  public static String fullVersion() {
    String version = Version.class.getPackage().getImplementationVersion();
    return "backstay "
        + (version == null ? "development" : version)
        + buildId().map(" build "::concat).orElse("");
  }

  /** Identifies the classes of this process; empty if it was not started by the launcher. */
  public static Optional<String> buildId() {
    return Optional.ofNullable(System.getProperty(BUILD));
  }
}
