package io.backstay.dqlite;

import io.backstay.model.Bytes;
import io.backstay.model.RefusedException;
import io.backstay.wire.DqliteCommand;
import io.backstay.wire.DqliteExchange;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Path;

/** Executes {@link DqliteCommand}s on this host. The server must authorise them first. */
public record DqliteHomes(NodeHome.Users users) {
  public Reply answer(DqliteCommand command) throws RefusedException, IOException {
    switch (command) {
      case DqliteCommand.FindDqlite find -> {
        NodeHome home = NodeHome.find(Path.of(find.path()), users);
        return new Reply.DqliteFound(home.path().toString(), home.state(), home.files());
      }
      case DqliteCommand.ReadDqlite read -> {
        NodeHome home = home(read.path());
        return new Reply.DqlitePart(
            Bytes.of(home.read(read.file(), read.offset(), DqliteCommand.PART_BYTES)));
      }
      case DqliteCommand.WriteDqlite write ->
          home(write.path())
              .write(write.run(), write.file(), write.offset(), write.bytes().toArray());
      case DqliteCommand.PutAsideDqlite aside -> {
        DqliteExchange exchange = aside.exchange();
        DqliteExchange.Node node = exchange.nodes().get(aside.node());
        Position end = new Position(exchange.endTerm(), exchange.endIndex());
        home(node.path()).setAside(exchange.run(), node.state(), end);
      }
      case DqliteCommand.InstallDqlite install -> home(install.path()).install(install.run());
      case DqliteCommand.PutBackDqlite back -> home(back.path()).rollBack(back.run());
    }
    return new Reply.Done();
  }

  private NodeHome home(String path) throws IOException {
    return NodeHome.at(Path.of(path), users);
  }
}
