package io.backstay.administration;

import io.backstay.command.Confirmation;
import io.backstay.command.GroupConnection;
import io.backstay.command.Shell;
import io.backstay.command.UsedDisks;
import io.backstay.command.VolumeCommand;
import io.backstay.command.VolumeRecords;
import io.backstay.group.GroupFile;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.wire.Command.AcceptLoss;
import io.backstay.wire.Command.ForLoggedVolume;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.Command.ResetVolume;
import io.backstay.wire.Command.StartVolume;
import io.backstay.wire.Command.StopVolume;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code volume stop | start | reset | accept-loss}: control how a logged volume is served. */
abstract sealed class ServingCommands extends VolumeCommand {
  @Option(
      names = "--on",
      paramLabel = "SERVER",
      description = "Storage where this is done, such as a standby. Default: the target.")
  private String storage;

  static void addTo(CommandLine line, Shell shell) {
    for (ServingCommands command : List.of(new Stop(), new Start(), new Reset(), new Accept()))
      line.addSubcommand(command.in(shell));
  }

  /** The state of the volume after the command. */
  record Served(
      String volume,
      String state,
      Optional<String> nbdUri,
      Optional<Integer> session,
      Optional<String> trouble) {
    static Served of(Reply.VolumeFacts facts) {
      return new Served(
          facts.volume(),
          facts.state(),
          facts.log().map(Reply.LogFacts::nbdUri),
          facts.log().map(Reply.LogFacts::session),
          facts.troubles().stream().findFirst().map(ReportedProblem::found));
    }
  }

  /** The command to send to the storage, given the present state of the volume. */
  abstract ForLoggedVolume command(String name, Reply.VolumeFacts before);

  /** Asks for confirmation if something would be lost. */
  void confirm(Shell asking, Confirmation consent, String name, Reply.VolumeFacts before)
      throws RefusedException, IOException {}

  @Override
  public Integer call() throws Exception {
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      ProtectionRecord record = VolumeRecords.find(servers, volume);
      if (record.kind() == VolumeKind.PLAIN)
        throw new RefusedException(
            Refusal.of(RefusalCode.NEEDS_LOG, "a plain volume is not served by Backstay")
                .attempted("change how %s is served".formatted(volume)));
      String where = storage(record);
      Reply.VolumeFacts before = facts(servers, where, new ListVolumes());
      confirm(shell, new Confirmation(shell), volume, before);
      Served served = Served.of(facts(servers, where, command(volume, before)));
      shell.output().object(served, () -> text(served));
      return served.trouble().isPresent() ? 1 : 0;
    }
  }

  private String storage(ProtectionRecord record) throws RefusedException {
    if (storage == null) return record.storage();
    if (record.storages().contains(storage)) return storage;
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "%s does not serve %s".formatted(storage, volume))
            .attempted("change how %s is served".formatted(volume))
            .found("storages of the volume: " + String.join(", ", record.storages())));
  }

  private Reply.VolumeFacts facts(Servers servers, String storage, io.backstay.wire.Command command)
      throws RefusedException, IOException, InterruptedException {
    Reply reply = GroupConnection.accepted(servers.call(storage, command));
    if (!(reply instanceof Reply.Volumes all))
      throw new IOException("%s answered %s".formatted(storage, reply.words()));
    return all.find(volume)
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(
                        RefusalCode.WRONG_STATE, "%s does not have %s".formatted(storage, volume))
                    .attempted("change how %s is served".formatted(volume))
                    .found("the catalog has it, so the files of %s may be lost".formatted(storage))
                    .next("backstay doctor " + volume)));
  }

  private static String text(Served served) {
    return "%s: %s%s"
        .formatted(
            served.volume(),
            served.nbdUri().map(uri -> "served at " + uri).orElse("not served"),
            served.trouble().map(trouble -> ", trouble: " + trouble).orElse(""));
  }

  @Command(
      name = "stop",
      description =
          "Stop serving a logged volume. Asks first if clients are connected, because they lose "
              + "their disk.",
      footer = "  backstay volume stop vol0")
  static final class Stop extends ServingCommands {
    @Option(names = "--yes", description = "Do not ask, even if clients lose their disk.")
    private boolean yes;

    @Override
    void confirm(Shell asking, Confirmation consent, String name, Reply.VolumeFacts before)
        throws RefusedException, IOException {
      List<String> clients = before.log().map(Reply.LogFacts::clients).orElse(List.of());
      if (!yes) UsedDisks.of(name, clients).release(asking, "stop " + name);
    }

    @Override
    ForLoggedVolume command(String name, Reply.VolumeFacts before) {
      return new StopVolume(name);
    }
  }

  @Command(
      name = "start",
      description = "Serve a stopped logged volume again.",
      footer = "  backstay volume start vol0")
  static final class Start extends ServingCommands {
    @Override
    ForLoggedVolume command(String name, Reply.VolumeFacts before) {
      return new StartVolume(name);
    }
  }

  @Command(
      name = "reset",
      description =
          "Discard the log of a volume and begin a new one. The archive loses the changes "
              + "that it does not have yet. A hash backup begins within 2 minutes. The data in "
              + "the volume do not change. Asks for the volume's name.",
      footer = "  backstay volume reset vol0")
  static final class Reset extends ServingCommands {
    @Option(names = "--yes", description = "Do not ask for confirmation.")
    private boolean yes;

    @Override
    void confirm(Shell asking, Confirmation consent, String name, Reply.VolumeFacts before)
        throws RefusedException, IOException {
      if (!yes) consent.ask(name, "the log of %s that no archive has yet".formatted(name));
    }

    @Override
    ForLoggedVolume command(String name, Reply.VolumeFacts before) {
      return new ResetVolume(name, before.log().map(Reply.LogFacts::session).orElse(0));
    }
  }

  @Command(
      name = "accept-loss",
      description =
          "Serve a logged volume although its newest writes are lost, or keep its data although "
              + "its backups are newer. Use this only if 'backstay status' says so. Asks for the "
              + "volume's name.",
      footer = "  backstay volume accept-loss vol0")
  static final class Accept extends ServingCommands {
    @Option(names = "--yes", description = "Do not ask for confirmation.")
    private boolean yes;

    @Override
    void confirm(Shell asking, Confirmation consent, String name, Reply.VolumeFacts before)
        throws RefusedException, IOException {
      if (!yes)
        consent.ask(
            name, "the newest writes to %s, if they can still be brought back".formatted(name));
    }

    @Override
    ForLoggedVolume command(String name, Reply.VolumeFacts before) {
      return new AcceptLoss(name);
    }
  }
}
