package io.backstay.cli.demo;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.backstay.cli.command.CommandRunner;
import io.backstay.cli.command.Shell;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.device.Tools;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Setup;
import io.backstay.host.supervisor.Group;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import java.io.Closeable;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/** Runs the parts of the demo one after the other and prints each step. */
final class Demo {
  private final Shell shell;
  private final CommandRunner commands;
  private final DemoDirectory place;
  private final Narration narration;
  private final Layout layout;
  private final Group group;
  private final Tools tools;

  enum Acts {
    PLAIN,
    ALL
  }

  /**
   * The verified result of a complete demo.
   *
   * @param consoleUrl signs one browser in; empty unless the group is kept
   * @param continuous empty if this part was not requested or a required program is missing
   * @param secondCopy empty if this part was not requested or Temporal does not support schedules
   */
  record Proof(
      String directory,
      boolean kept,
      String uiUrl,
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> consoleUrl,
      @JsonUnwrapped PlainAct.Proof plain,
      Optional<ContinuousAct.Proof> continuous,
      Optional<SecondCopyAct.Proof> secondCopy,
      double seconds) {}

  Demo(Shell shell, CommandRunner commands, DemoDirectory place, Narration narration) {
    this.shell = shell;
    this.commands = commands;
    this.place = place;
    this.narration = narration;
    this.layout = place.layout();
    this.group = new Group(layout, shell.launch(), shell.time());
    this.tools = new Tools(shell.path());
  }

  Proof run(Acts acts) throws IOException, InterruptedException, RefusedException {
    tools.require("e2fsprogs", "mke2fs", "e2fsck", "debugfs");
    GroupOptions plain =
        place.kept()
            ? GroupOptions.DEFAULT.with(Role.GATEWAY, 1)
            : GroupOptions.onlyWhileThisProcess();
    GroupOptions options = acts == Acts.ALL ? plain.with(Role.ARCHIVE, 2) : plain;
    Optional<TemporalInProcess> substitute = substitute(options);
    try (Closeable temporal = () -> substitute.ifPresent(TemporalInProcess::close)) {
      return run(acts, options, substitute.isEmpty());
    }
  }

  /** Falls back to an in-process Temporal if none can be installed, except with {@code --keep}. */
  private Optional<TemporalInProcess> substitute(GroupOptions options)
      throws IOException, InterruptedException, RefusedException {
    try {
      group.requireTemporal();
      return Optional.empty();
    } catch (RefusedException e) {
      if (place.kept() || e.refusal().code() != RefusalCode.UNREACHABLE) throw e;
      narration.step(
          "could not install a Temporal server (%s), so the demo uses the SDK's test server: there is no web UI, no temporal command, and nothing is kept after the demo"
              .formatted(e.refusal().found()));
      try (Setup setup = new Setup(layout, shell.time())) {
        return Optional.of(setup.makeAround(options, TemporalInProcess::start));
      }
    }
  }

  /**
   * @param schedules whether Temporal supports schedules
   */
  private Proof run(Acts acts, GroupOptions options, boolean schedules)
      throws IOException, InterruptedException, RefusedException {
    try (GroupConnection connection = new GroupConnection(layout, shell.time())) {
      GroupFile file = start(connection, options);
      ScratchGroup commanded =
          new ScratchGroup(commands, Map.of(), layout.directory(), shell.time());
      DemoGroup demo =
          new DemoGroup(commanded, place, narration, tools, connection.client(file), file);
      PlainAct.Proof plain = new PlainAct(demo).run();
      Optional<ContinuousAct.Proof> continuous =
          switch (acts) {
            case PLAIN -> Optional.empty();
            case ALL -> new ContinuousAct(demo).run();
          };
      boolean scheduled = acts == Acts.ALL && schedules;
      Optional<SecondCopyAct.Proof> secondCopy =
          scheduled ? Optional.of(new SecondCopyAct(demo).run()) : Optional.empty();
      Proof proof =
          new Proof(
              place.directory().toString(),
              place.kept(),
              file.temporal().uiUrl(),
              place.kept()
                  ? Optional.of(commanded.succeed("console").path("url").asText())
                  : Optional.empty(),
              plain,
              continuous,
              secondCopy,
              narration.seconds());
      if (!place.kept()) stop();
      return proof;
    }
  }

  private GroupFile start(GroupConnection connection, GroupOptions options)
      throws IOException, InterruptedException, RefusedException {
    narration.step("starting a group in " + place.directory());
    GroupFile file = group.up(options, connection, narration::detail);
    String uiUrl = file.temporal().uiUrl();
    if (!uiUrl.isEmpty()) narration.detail("Temporal web UI: " + uiUrl);
    return file;
  }

  private void stop() throws IOException, InterruptedException, RefusedException {
    narration.step("stopping everything");
    group.down(narration::detail);
  }
}
