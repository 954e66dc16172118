package io.backstay.cli.status;

import io.backstay.cli.terminal.Quantity;
import io.backstay.client.status.Hops;
import io.backstay.client.status.StatusReport;
import io.backstay.policy.DurationText;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** Shows the progress of a volume's data, with one line for each server in the pipeline. */
public final class HopsText {
  private HopsText() {}

  public static List<String> lines(Hops hops) {
    List<String> lines = new ArrayList<>();
    hops.storage().ifPresent(hop -> lines.add(line(hop.server(), sent(hop))));
    for (Hops.AtProxy proxy : hops.proxies())
      lines.add(
          line(
              proxy.server(),
              heard(proxy.state(), proxy.since())
                  .orElseGet(() ->
                      proxy.spool().map(HopsText::spool).orElse("no data for this volume yet"))));
    for (Hops.AtArchive archive : hops.archives())
      lines.add(
          line(
              archive.server(),
              heard(archive.state(), archive.since()).orElseGet(() -> kept(archive))));
    for (Hops.AtArchive replica : hops.replicas())
      lines.add(
          line(
              replica.server(),
              "replica, "
                  + heard(replica.state(), replica.since()).orElseGet(() -> kept(replica))));
    return lines;
  }

  private static String line(String server, String text) {
    return "%-9s %s".formatted(server + ":", text);
  }

  /** The text for an unreachable server; empty if the server responded. */
  private static Optional<String> heard(StatusReport.State state, Optional<Instant> since) {
    if (state == StatusReport.State.UP) return Optional.empty();
    return Optional.of("no answer" + since.map(at -> " since " + Quantity.time(at)).orElse(""));
  }

  private static String sent(Hops.ToProxy hop) {
    String to =
        hop.proxy()
            .map("sends the log to %s"::formatted)
            .orElseGet(() ->
                "no proxy has accepted the log"
                    + hop.failingSince().map(at -> " since " + Quantity.time(at)).orElse(""));
    // Omit unarchivedBytes if it is 0: each proxy's line shows what that proxy holds.
    return "%s, %s%s"
        .formatted(
            to,
            hop.unsentBytes() == 0
                ? "all sent"
                : Quantity.bytes(hop.unsentBytes())
                    + " not sent yet"
                    + hop.lagSeconds().map(lag -> ", " + behind(lag)).orElse(""),
            hop.unarchivedBytes() == 0
                ? ""
                : ", %s not yet confirmed by all archives"
                    .formatted(Quantity.bytes(hop.unarchivedBytes())));
  }

  private static String spool(Hops.Spool spool) {
    String all =
        spool.deliveries().stream().map(HopsText::delivery).collect(Collectors.joining("; "));
    return "%d diffs (%s)%s"
        .formatted(spool.diffs(), Quantity.bytes(spool.bytes()), all.isEmpty() ? "" : "; " + all);
  }

  private static String delivery(Hops.Delivery delivery) {
    if (delivery.diffs() == 0) return delivery.archive() + " has all";
    return "%s lacks %d, %s%s"
        .formatted(
            delivery.archive(),
            delivery.diffs(),
            behind(delivery.lagSeconds()),
            delivery.failingSince().map(at -> ", failing since " + Quantity.time(at)).orElse(""));
  }

  private static String kept(Hops.AtArchive archive) {
    String newest =
        archive
            .newestRestorable()
            .map(point ->
                "newest point gid %d from %s".formatted(point.gid(), Quantity.time(point.time())))
            .orElse("no restorable point");
    String age =
        archive.ageSeconds().map(seconds -> ", age " + DurationText.text(seconds)).orElse("");
    String behind =
        archive.behindDiffs() == 0 ? "" : ", %d diffs behind".formatted(archive.behindDiffs());
    return newest
        + age
        + behind
        + archive.chain().map(HopsText::chain).orElse("")
        + archive
            .storedBytes()
            .map(bytes -> ", %s in total".formatted(Quantity.bytes(bytes)))
            .orElse("")
        + ", updated by "
        + String.join(", ", archive.fedBy())
        + archive.retention().map(retention -> "; " + Quantity.times(retention.words())).orElse("");
  }

  private static String chain(Hops.Chain chain) {
    return ", stores %d diffs (%s)%s"
        .formatted(
            chain.diffs(),
            Quantity.bytes(chain.diffBytes()),
            chain.session().map(number -> " of session " + number).orElse(""));
  }

  private static String behind(long seconds) {
    return DurationText.text(seconds) + " behind";
  }
}
