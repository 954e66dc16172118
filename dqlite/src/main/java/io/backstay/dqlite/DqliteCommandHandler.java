package io.backstay.dqlite;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.wire.DqliteCommand;
import io.backstay.wire.DqliteSwapPlan;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Path;

/** Executes {@link DqliteCommand}s on this host. The server must authorise them first. */
public final class DqliteCommandHandler {
  private final NodeDirectory.WriterLookup writerLookup;

  public DqliteCommandHandler(NodeDirectory.WriterLookup writerLookup) {
    this.writerLookup = writerLookup;
  }

  public Reply handle(DqliteCommand command) throws BackstayException, IOException {
    switch (command) {
      case DqliteCommand.FindDqlite find -> {
        NodeDirectory home = NodeDirectory.requireStoppedNode(Path.of(find.path()), writerLookup);
        return new Reply.DqliteFound(
            home.path().toString(), home.readChangeStamp(), home.listNodeFiles());
      }
      case DqliteCommand.ReadDqlite read -> {
        NodeDirectory home = nodeDirectory(read.path());
        return new Reply.DqliteChunk(
            Bytes.of(home.readFileRange(read.file(), read.offset(), DqliteCommand.PART_BYTES)));
      }
      case DqliteCommand.WriteDqlite write ->
          nodeDirectory(write.path())
              .writeRecoveredFilePart(
                  write.run(), write.file(), write.offset(), write.bytes().toArray());
      case DqliteCommand.QuarantineDqlite quarantine -> {
        DqliteSwapPlan exchange = quarantine.exchange();
        DqliteSwapPlan.Node node = exchange.nodes().get(quarantine.node());
        RaftPosition end = new RaftPosition(exchange.endTerm(), exchange.endIndex());
        nodeDirectory(node.path()).quarantineOld(exchange.run(), node.state(), end);
      }
      case DqliteCommand.InstallDqlite install ->
          nodeDirectory(install.path()).installRecovered(install.run());
      case DqliteCommand.RollBackDqlite rollBack ->
          nodeDirectory(rollBack.path()).rollBack(rollBack.run());
    }
    return new Reply.Done();
  }

  private NodeDirectory nodeDirectory(String path) throws IOException {
    return NodeDirectory.resolveAllowingMissing(Path.of(path), writerLookup);
  }
}
