package io.backstay.model;

import java.time.Instant;

/**
 * A state-changing command that a user ran in the group.
 *
 * @param user the invoking user, even under sudo
 * @param host where it was run; the operator's name if that host has no server
 * @param exit exit code; 130 if the command exited before its work finished
 */
public record AuditEntry(Instant at, String user, String host, String command, int exit) {
  private static final int CHARACTERS_MAX = 300;

  public AuditEntry {
    user = truncate(user);
    command = truncate(command);
  }

  private static String truncate(String text) {
    return text.length() <= CHARACTERS_MAX ? text : text.substring(0, CHARACTERS_MAX) + " ...";
  }

  /** A copy of this command with a different host. */
  public AuditEntry withHost(String otherHost) {
    return new AuditEntry(at, user, otherHost, command, exit);
  }
}
