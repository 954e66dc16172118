package io.backstay.cli.config;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.PassphraseOption;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.server.RestartServerCommand;
import io.backstay.cli.terminal.ProgressPrinter;
import io.backstay.client.connection.CommandError;
import io.backstay.client.run.CompletedRun;
import io.backstay.client.run.RunHandle;
import io.backstay.device.ProgramRunner;
import io.backstay.host.config.ConfigApplier;
import io.backstay.host.config.ConfigOperation;
import io.backstay.host.config.ConfigPlan;
import io.backstay.host.config.ConfigPlanner;
import io.backstay.host.config.GroupSpec;
import io.backstay.host.config.GroupSpecFile;
import io.backstay.host.config.GroupSpecReader;
import io.backstay.host.config.GroupState;
import io.backstay.host.config.GroupStateCollector;
import io.backstay.host.kit.KitKey;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Compares and applies a file at the terminal, for {@code config} and {@code up --config}. */
public final class ConfigSession {
  /** Short runs show no progress of their own. */
  private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(15);

  private final CliContext cliContext;
  private final ProgramRunner programs;

  public ConfigSession(CliContext cliContext) {
    this.cliContext = cliContext;
    this.programs = new ProgramRunner(cliContext.searchPath());
  }

  /** Prints the result, and returns the exit code. */
  public int apply(GroupSpecFile file, ConfigPlanner.Omitted omitted, YesOption yes)
      throws BackstayException, IOException, InterruptedException {
    var applier =
        new ConfigApplier(
            cliContext.localGroup(), programs, this::follow, cliContext::printProgress);
    applier.awaitEarlierRuns(file.spec());
    ConfigPlan plan = plan(file, omitted);
    Optional<KitKey> kitKey = kitKey(file.spec(), plan);
    if (!plan.operations(ConfigOperation.Run.class).isEmpty())
      cliContext.client().runs().requireCanStartRuns();
    if (!yes.isSet()) confirm(plan);

    ConfigApplier.Result result = applier.apply(plan, kitKey);
    cliContext.output().printObject(result, () -> ConfigFormatter.format(result));

    return result.applied().size() == plan.changes().size() && plan.pending().isEmpty()
        ? 0
        : CommandError.EXIT_PARTIAL;
  }

  ConfigPlan plan(GroupSpecFile file, ConfigPlanner.Omitted omitted)
      throws BackstayException, IOException, InterruptedException {
    return ConfigPlanner.plan(file, collectState(), GroupSpecReader::readText, omitted);
  }

  GroupState collectState() throws BackstayException, IOException, InterruptedException {
    return new GroupStateCollector(cliContext.localGroup(), programs).collect();
  }

  private Optional<KitKey> kitKey(GroupSpec spec, ConfigPlan plan)
      throws BackstayException, IOException {
    if (plan.operations(ConfigOperation.SetBucket.class).isEmpty()) return Optional.empty();
    if (spec.passphraseFile() != null)
      return Optional.of(
          PassphraseOption.ofFile(Path.of(spec.passphraseFile()))
              .unlockOrCreateKitKey(cliContext, "set up the buckets"));
    Optional<KitKey> stored =
        KitKey.read(cliContext.layout().directory()).filter(KitKey::hasPassphrase);
    if (stored.isEmpty())
      throw new IllegalArgumentException(
          "changing a bucket needs the passphrase of the recovery kit; add 'passphraseFile: PATH' to the file");
    return stored;
  }

  private void confirm(ConfigPlan plan)
      throws BackstayException, IOException, InterruptedException {
    List<ConfigPlan.Change> risky =
        plan.changes().stream().filter(ConfigPlan.Change::needsConfirmation).toList();
    if (!risky.isEmpty())
      new ConfirmationPrompt(cliContext)
          .confirmRetention(ConfigFormatter.format(risky).stripIndent());
    List<String> restarted =
        plan.operations(ConfigOperation.ConfigureServer.class).stream()
            .map(ConfigOperation.ConfigureServer::server)
            .toList();
    if (!restarted.isEmpty())
      RestartServerCommand.confirmRestart(cliContext, cliContext.requireRunningGroup(), restarted);
  }

  /** Several runs share the terminal, so each prints whole lines instead of a progress bar. */
  private <R> CompletedRun<R> follow(RunHandle<R> run)
      throws BackstayException, IOException, InterruptedException {
    ProgressPrinter printer =
        new ProgressPrinter(cliContext.err(), ProgressPrinter.DisplayMode.FILE);
    return run.await(
        PROGRESS_INTERVAL, progress -> printer.show(progress, cliContext.env().nanoTime()));
  }
}
