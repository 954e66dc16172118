package io.backstay.cli.status;

import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.PipelineStatus;
import io.backstay.client.status.StatusReport;
import io.backstay.policy.DurationFormatter;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** Shows the progress of a volume's data, with one line for each server in the pipeline. */
public final class PipelineFormatter {
  private PipelineFormatter() {}

  public static List<String> lines(PipelineStatus pipelineStatus) {
    List<String> lines = new ArrayList<>();
    pipelineStatus.storage().ifPresent(hop -> lines.add(line(hop.server(), sentText(hop))));
    for (PipelineStatus.ProxyStage proxy : pipelineStatus.proxies())
      lines.add(
          line(
              proxy.server(),
              unreachableText(proxy.state(), proxy.since())
                  .orElseGet(() ->
                      proxy
                          .spool()
                          .map(PipelineFormatter::spool)
                          .orElse("no data for this volume yet"))));
    for (PipelineStatus.ArchiveStage archive : pipelineStatus.archives())
      lines.add(
          line(
              archive.server(),
              unreachableText(archive.state(), archive.since())
                  .orElseGet(() -> archiveText(archive))));
    for (PipelineStatus.ArchiveStage replica : pipelineStatus.replicas())
      lines.add(
          line(
              replica.server(),
              "replica, "
                  + unreachableText(replica.state(), replica.since())
                      .orElseGet(() -> archiveText(replica))));
    return lines;
  }

  private static String line(String server, String text) {
    return "%-9s %s".formatted(server + ":", text);
  }

  /** The text for an unreachable server; empty if the server responded. */
  private static Optional<String> unreachableText(
      StatusReport.ProcessState state, Optional<Instant> since) {
    if (state == StatusReport.ProcessState.UP) return Optional.empty();
    return Optional.of("no answer" + since.map(at -> " since " + UnitFormat.time(at)).orElse(""));
  }

  private static String sentText(PipelineStatus.StorageStage hop) {
    String to =
        hop.proxy()
            .map("sends the log to %s"::formatted)
            .orElseGet(() ->
                "no proxy has accepted the log"
                    + hop.failingSince().map(at -> " since " + UnitFormat.time(at)).orElse(""));
    // Omit unarchivedBytes if it is 0: each proxy's line shows what that proxy holds.
    return "%s, %s%s"
        .formatted(
            to,
            hop.unsentBytes() == 0
                ? "all sent"
                : UnitFormat.bytes(hop.unsentBytes())
                    + " not sent yet"
                    + hop.lagSeconds().map(lag -> ", " + lagText(lag)).orElse(""),
            hop.unarchivedBytes() == 0
                ? ""
                : ", %s not yet confirmed by all archives"
                    .formatted(UnitFormat.bytes(hop.unarchivedBytes())));
  }

  private static String spool(PipelineStatus.Spool spool) {
    String all =
        spool.deliveries().stream()
            .map(PipelineFormatter::delivery)
            .collect(Collectors.joining("; "));
    return "%d diffs (%s)%s"
        .formatted(spool.diffs(), UnitFormat.bytes(spool.bytes()), all.isEmpty() ? "" : "; " + all);
  }

  private static String delivery(PipelineStatus.ArchiveDelivery delivery) {
    if (delivery.diffs() == 0) return delivery.archive() + " has all";
    return "%s lacks %d, %s%s"
        .formatted(
            delivery.archive(),
            delivery.diffs(),
            lagText(delivery.lagSeconds()),
            delivery.failingSince().map(at -> ", failing since " + UnitFormat.time(at)).orElse(""));
  }

  private static String archiveText(PipelineStatus.ArchiveStage archive) {
    String newest =
        archive
            .newestRestorable()
            .map(point ->
                "newest point gid %d from %s".formatted(point.gid(), UnitFormat.time(point.time())))
            .orElse("no restorable point");
    String age =
        archive
            .ageSeconds()
            .map(seconds -> ", age " + DurationFormatter.format(seconds))
            .orElse("");
    String behind =
        archive.behindDiffs() == 0 ? "" : ", %d diffs behind".formatted(archive.behindDiffs());
    return newest
        + age
        + behind
        + archive.chain().map(PipelineFormatter::chain).orElse("")
        + archive
            .storedBytes()
            .map(bytes -> ", %s in total".formatted(UnitFormat.bytes(bytes)))
            .orElse("")
        + archive
            .space()
            .filter(space -> space.sharedBytes() > 0)
            .map(space ->
                " (%s exclusive, and a part of %s shared)"
                    .formatted(
                        UnitFormat.bytes(space.exclusiveBytes()),
                        UnitFormat.bytes(space.sharedBytes())))
            .orElse("")
        + ", updated by "
        + String.join(", ", archive.fedBy())
        + archive
            .retention()
            .map(retention -> "; " + UnitFormat.localizeTimes(retention.description()))
            .orElse("");
  }

  private static String chain(PipelineStatus.DiffChainStatus chain) {
    return ", stores %d diffs (%s)%s"
        .formatted(
            chain.diffs(),
            UnitFormat.bytes(chain.diffBytes()),
            chain.session().map(number -> " of session " + number).orElse(""));
  }

  private static String lagText(long seconds) {
    return DurationFormatter.format(seconds) + " behind";
  }
}
