package io.backstay.wire;

import io.backstay.model.ServerRecord;
import java.util.Collection;

/**
 * Versions of the protocol. Each release supports N and N-1. Version 1 was never released and used
 * other field names, so both are 2.
 *
 * <p>A release raises {@link #VERSION_MAX} if it introduces something that an older server does not
 * understand: a role, a command, a workflow, a field that must not be ignored, a file format. The
 * release must not use the new feature until {@link #groupVersion} has reached the new version.
 */
public final class ProtocolVersion {
  public static final int VERSION_MIN = 2;
  public static final int VERSION_MAX = 2;

  private ProtocolVersion() {}

  /**
   * The version that the whole group uses. An operator raises this version with {@code host upgrade
   * --finish} once all servers run the same release. Until then, each server can be rolled back to
   * the previous release.
   *
   * @param servers all records of the catalog
   */
  public static int groupVersion(Collection<ServerRecord> servers) {
    return servers.stream()
        .flatMap(server -> server.protocol().stream())
        .reduce(VERSION_MIN, Math::max);
  }
}
