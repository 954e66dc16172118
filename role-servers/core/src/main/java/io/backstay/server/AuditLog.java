package io.backstay.server;

import io.backstay.model.AuditEntry;
import java.io.IOException;
import java.util.List;

/** The commands that users ran on a server's host. */
public interface AuditLog {
  /** For a server that is not in a group's directory. */
  AuditLog NONE =
      new AuditLog() {
        @Override
        public void add(AuditEntry command) {}

        @Override
        public List<AuditEntry> newest(int count) {
          return List.of();
        }
      };

  void add(AuditEntry command) throws IOException;

  /** The most recent commands, oldest first. */
  List<AuditEntry> newest(int count) throws IOException;
}
