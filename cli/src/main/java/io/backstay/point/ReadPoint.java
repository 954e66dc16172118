package io.backstay.point;

import io.backstay.command.Shell;
import io.backstay.command.VolumeRecords;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointSource;
import io.backstay.terminal.Quantity;
import io.backstay.wire.Command.OpenExport;
import io.backstay.wire.Servers;
import io.backstay.workflow.WhichPoint;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * A point that a command reads over NBD while it runs. Writes go to a file of the export, so the
 * point does not change.
 */
public final class ReadPoint implements Closeable {
  private static final String OWN = "read-";

  private final ExportedPoints exports;
  private final ExportedPoints.Opened opened;
  private final ChosenPoint chosen;

  private ReadPoint(ExportedPoints exports, ExportedPoints.Opened opened, ChosenPoint chosen) {
    this.exports = exports;
    this.opened = opened;
    this.chosen = chosen;
  }

  /**
   * @param archive server name; null for an automatic choice
   */
  public static ReadPoint open(
      Shell shell, Servers servers, String volume, WhichPoint which, String archive)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    PointSource source = ArchivePoints.source(servers, record, archive, which);
    source.newer().ifPresent(its -> shell.output().say("backstay: " + Quantity.times(its.words())));
    source.away().ifPresent(its -> shell.output().say("backstay: " + PointSource.words(its)));
    ArchivePoints points = ArchivePoints.of(servers, record, source.archive());
    ChosenPoint chosen = points.choose(which.wanted(record));
    ExportedPoints exports = new ExportedPoints(servers);
    closeThoseOfDeadCommands(exports, source.archive(), volume);
    long pid = ProcessHandle.current().pid();
    ExportedPoints.Opened opened =
        exports.open(
            source.archive(),
            chosen,
            new OpenExport(
                volume,
                chosen.point().gid(),
                Names.require("export", OWN + pid + "-" + chosen.point().gid()),
                true));
    ReadPoint read = new ReadPoint(exports, opened, chosen);
    if (opened.nbdUri().isPresent()) return read;
    read.close();
    throw new RefusedException(
        Refusal.of(RefusalCode.SERVER_FAILED, "the archive does not serve the point")
            .attempted("read %s of %s".formatted(chosen.words(), volume))
            .found(opened.trouble().orElse("no reason"))
            .next("backstay doctor " + volume));
  }

  /**
   * Closes exports of killed commands, because an open export prevents the deletion of its point.
   */
  private static void closeThoseOfDeadCommands(
      ExportedPoints exports, String archive, String volume)
      throws RefusedException, IOException, InterruptedException {
    for (ExportedPoints.Open open :
        ExportedPoints.all(
            exports.ask(List.of(archive), Optional.of(volume)).orRefused("list exports")))
      if (isLeft(open)) exports.close(open);
  }

  private static boolean isLeft(ExportedPoints.Open open) {
    if (!open.name().startsWith(OWN) || !open.clients().isEmpty()) return false;
    String[] parts = open.name().split("-");
    return parts[1].matches("\\d{1,10}") && ProcessHandle.of(Long.parseLong(parts[1])).isEmpty();
  }

  public ChosenPoint chosen() {
    return chosen;
  }

  public String nbdUri() {
    return opened.nbdUri().orElseThrow();
  }

  @Override
  public void close() throws IOException {
    try {
      exports.close(opened.archive(), opened.volume(), opened.name());
    } catch (RefusedException e) {
      throw new IOException("close the export " + opened.name(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
