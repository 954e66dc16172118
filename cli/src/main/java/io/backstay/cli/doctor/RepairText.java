package io.backstay.cli.doctor;

import io.backstay.cli.terminal.Quantity;
import io.backstay.client.status.RepairStatus;
import io.backstay.client.status.ServerPool;
import io.backstay.diagnosis.NewCopyProblems;
import io.backstay.model.Role;
import io.backstay.policy.DurationText;
import io.backstay.wire.NewCopyFacts;
import io.backstay.wire.PoolFacts;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The text of {@code repair status}. */
final class RepairText {
  private RepairText() {}

  static String of(RepairStatus status) {
    List<String> parts = new ArrayList<>();
    parts.add(status.newCopies().map(RepairText::copies).orElse("new copies: unknown"));
    status.pools().forEach(pool -> parts.add(pool(pool)));
    return String.join("\n\n", parts);
  }

  private static String copies(NewCopyFacts facts) {
    List<String> down =
        facts.down().stream()
            .filter(one -> one.role() == Role.ARCHIVE)
            .map(one ->
                one.server()
                    + " is down"
                    + one.lastSeen().map(seen -> ", last seen " + Quantity.time(seen)).orElse(""))
            .toList();
    List<String> inFlight =
        facts.inFlight().stream()
            .map(one -> "%s from %s to %s".formatted(one.volume(), one.from(), one.to()))
            .toList();
    List<String> lines = new ArrayList<>();
    lines.add(
        "new copies: "
            + (down.isEmpty() ? "no archive has been silent for 30 s" : String.join("; ", down)));
    lines.add(
        figures(
            ServerPool.count(facts.queued(), "volume"),
            ServerPool.count(inFlight.size(), "volume")
                + (inFlight.isEmpty() ? "" : ": " + String.join(", ", inFlight)),
            ServerPool.count(facts.completed(), "volume"),
            facts.queued() + inFlight.size() == 0
                ? "-"
                : remaining(facts.bytesLeft(), facts.secondsLeft())));
    facts.waiting().forEach(one -> lines.add("! " + NewCopyProblems.words(one)));
    return String.join("\n", lines);
  }

  private static String pool(ServerPool pool) {
    PoolFacts.Repair repair = pool.facts().repair();
    List<String> lines = new ArrayList<>(List.of(pool.line()));
    if (pool.facts().state() == PoolFacts.State.UNAVAILABLE)
      return pool.line() + "\n! nothing can be repaired: " + pool.facts().reason();
    lines.add(
        figures(
            ServerPool.count(
                    Math.max(0, repair.queuedFiles() - repair.inFlight().stream().count()), "file")
                + (repair.counted() ? "" : " (still counting)"),
            repair.inFlight().map(path -> "1 file: " + path).orElse("0 files"),
            "%s (%s)"
                .formatted(
                    ServerPool.count(repair.doneFiles(), "file"),
                    Quantity.bytes(repair.doneBytes())),
            repair.queuedFiles() == 0
                ? "-"
                : remaining(repair.queuedBytes(), repair.secondsLeft())));
    pool.facts().failures().forEach(failure -> lines.add("! " + failure));
    if (repair.waitingFiles() > 0)
      lines.add(
          "! no disk can take the missing shards of %s; see: backstay disk status %s"
              .formatted(ServerPool.count(repair.waitingFiles(), "file"), pool.archive()));
    if (repair.lostFiles() > 0)
      lines.add(
          "! too few shards are left to repair %s; see: backstay doctor"
              .formatted(ServerPool.count(repair.lostFiles(), "file")));
    return String.join("\n", lines);
  }

  private static String figures(String queue, String inFlight, String completed, String remaining) {
    return "  queue:      %s\n  in flight:  %s\n  completed:  %s\n  remaining:  %s"
        .formatted(queue, inFlight, completed, remaining);
  }

  private static String remaining(long bytes, Optional<Long> seconds) {
    return Quantity.bytes(bytes)
        + seconds.map(left -> ", about " + DurationText.text(left)).orElse(", time not known yet");
  }
}
