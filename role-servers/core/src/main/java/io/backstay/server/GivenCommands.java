package io.backstay.server;

import io.backstay.model.GivenCommand;
import java.io.IOException;
import java.util.List;

/** The commands that users ran on a server's host (rule N7). */
public interface GivenCommands {
  /** For a server that is not in a group's directory. */
  GivenCommands NONE =
      new GivenCommands() {
        @Override
        public void add(GivenCommand command) {}

        @Override
        public List<GivenCommand> newest(int count) {
          return List.of();
        }
      };

  void add(GivenCommand command) throws IOException;

  /** The most recent commands, oldest first. */
  List<GivenCommand> newest(int count) throws IOException;
}
