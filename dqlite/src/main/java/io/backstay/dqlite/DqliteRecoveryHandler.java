package io.backstay.dqlite;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.wire.DqliteDirectorySwap;
import io.backstay.wire.DqliteRecoveryCommand;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Path;

/** Executes {@link DqliteRecoveryCommand}s on this host. The server must authorise them first. */
public final class DqliteRecoveryHandler {
  private final NodeDirectoryReplacer.WriterLookup writerLookup;

  public DqliteRecoveryHandler(NodeDirectoryReplacer.WriterLookup writerLookup) {
    this.writerLookup = writerLookup;
  }

  public Reply handle(DqliteRecoveryCommand command) throws BackstayException, IOException {
    switch (command) {
      case DqliteRecoveryCommand.ExamineNodeDirectory find -> {
        NodeDirectoryReplacer home =
            NodeDirectoryReplacer.resolveForStoppedNode(Path.of(find.path()), writerLookup);
        return new Reply.DqliteDirectoryInfo(
            home.path().toString(), home.readChangeStamp(), home.listNodeFiles());
      }
      case DqliteRecoveryCommand.ReadNodeFile read -> {
        NodeDirectoryReplacer home = nodeDirectory(read.path());
        return new Reply.DqliteFileChunk(
            Bytes.of(
                home.readFileRange(read.file(), read.offset(), DqliteRecoveryCommand.PART_BYTES)));
      }
      case DqliteRecoveryCommand.WriteRecoveredFile write ->
          nodeDirectory(write.path())
              .writeRecoveredFilePart(
                  write.run(), write.file(), write.offset(), write.bytes().toArray());
      case DqliteRecoveryCommand.QuarantineOldDirectory quarantine -> {
        DqliteDirectorySwap exchange = quarantine.exchange();
        DqliteDirectorySwap.Node node = exchange.nodes().get(quarantine.node());
        RaftPosition end = new RaftPosition(exchange.endTerm(), exchange.endIndex());
        nodeDirectory(node.path()).quarantineOld(exchange.run(), node.state(), end);
      }
      case DqliteRecoveryCommand.InstallRecoveredDirectory install ->
          nodeDirectory(install.path()).installRecovered(install.run());
      case DqliteRecoveryCommand.RollBackNodeDirectory rollBack ->
          nodeDirectory(rollBack.path()).rollBack(rollBack.run());
    }
    return new Reply.Done();
  }

  private NodeDirectoryReplacer nodeDirectory(String path) throws IOException {
    return NodeDirectoryReplacer.resolveAllowingMissing(Path.of(path), writerLookup);
  }
}
