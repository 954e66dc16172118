package io.backstay.command;

import io.backstay.activity.ServerCalls;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.RetentionSchedules;
import io.backstay.seam.Time;
import io.backstay.terminal.Quantity;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.worker.CatalogSchedules;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * The retention of some volumes at all their archives, from one request to each archive.
 *
 * @param heard by archive; those that did not answer are missing
 */
public record RetentionSurvey(List<ScheduleRecord> schedules, Map<String, Reply.Volumes> heard) {
  public static RetentionSurvey of(Servers servers, Time time, List<ProtectionRecord> records)
      throws RefusedException, IOException, InterruptedException {
    List<String> archives =
        records.stream().flatMap(record -> record.copies().stream()).distinct().toList();
    return new RetentionSurvey(
        new CatalogSchedules(servers).all(),
        new ServerCalls(servers, time)
            .askThoseThere(archives, new Command.ListVolumes(), Reply.Volumes.class));
  }

  /** Empty if the archive did not answer. */
  public Optional<CopyRetention> at(ProtectionRecord record, String archive) {
    return facts(record, archive).map(its -> CopyRetention.of(record, archive, its, schedules));
  }

  /** The first run of the automatic schedule for this copy; empty if that does not cover it. */
  public Optional<Instant> firstRun(ProtectionRecord record, String archive) {
    return facts(record, archive)
        .flatMap(Reply.RetentionFacts::automaticFrom)
        .flatMap(from ->
            new RetentionSchedules(schedules)
                .forNewPolicy(record, archive)
                .flatMap(schedule -> RetentionSchedules.firstRun(schedule, from)));
  }

  /** An archive that has not received the volume yet has no policy for it. */
  private Optional<Reply.RetentionFacts> facts(ProtectionRecord record, String archive) {
    return Optional.ofNullable(heard.get(archive))
        .map(all ->
            all.find(record.volume())
                .map(Reply.VolumeFacts::retention)
                .orElse(Reply.RetentionFacts.NONE));
  }

  /**
   * Says how long the points of new volumes are kept, and how to change that (rule G4). The volumes
   * have been added, so a failure here is not one of the command.
   */
  public static void tell(Shell shell, Collection<String> volumes) throws InterruptedException {
    if (shell.output().format().forMachines()) return;
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(shell.group());
      Map<String, ProtectionRecord> all = servers.catalog().volumes();
      List<ProtectionRecord> records =
          volumes.stream().map(all::get).filter(Objects::nonNull).toList();
      of(servers, shell.time(), records).lines(records).forEach(shell.output()::say);
    } catch (IOException | RefusedException e) {
      shell
          .output()
          .say("retention: unknown (%s); see 'backstay volume show'".formatted(e.getMessage()));
    }
  }

  /** One line for all volumes that are kept in the same way. */
  List<String> lines(List<ProtectionRecord> records) {
    Map<String, List<String>> alike = new LinkedHashMap<>();
    for (ProtectionRecord record : records)
      for (String archive : record.copies()) {
        String words = at(record, archive).map(CopyRetention::words).orElse("does not answer");
        alike.computeIfAbsent(archive + " " + words, _ -> new ArrayList<>()).add(record.volume());
      }
    List<String> lines = new ArrayList<>();
    alike.forEach((words, names) -> {
      String more = names.size() == 1 ? "" : " and %d more".formatted(names.size() - 1);
      lines.add("retention of %s%s: %s".formatted(names.getFirst(), more, Quantity.times(words)));
    });
    if (!records.isEmpty())
      lines.add(
          "to change that, for example: backstay retain set %s --keep-within 2d --keep-daily 14 --keep-monthly 12"
              .formatted(records.getFirst().volume()));
    return lines;
  }
}
