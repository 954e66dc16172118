package io.backstay.cli.training;

import io.backstay.cli.command.CommandRunner;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.harness.TemporalTestServer;
import io.backstay.cli.process.LogSetup;
import io.backstay.cli.process.RoleProcess;
import io.backstay.client.run.Approval;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Setup;
import io.backstay.model.PathPermission;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.seam.Time;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * Starts all servers in one process and sends them requests. The launcher runs it once after a
 * build, so that the JVM can store the loaded classes for faster starts (JEP 483). The replies are
 * discarded.
 */
public final class Training {

  /** Each kind has its own class cache, so that servers do not map the worker's classes. */
  public enum Kind {
    /** Catalog, storage, proxy and archive. */
    SERVERS,
    /** The worker, and all commands. */
    COMMANDS;

    private List<Role> roles() {
      List<Role> servers = List.of(Role.CATALOG, Role.STORAGE, Role.PROXY, Role.ARCHIVE);
      return switch (this) {
        case SERVERS -> servers;
        case COMMANDS -> Stream.concat(servers.stream(), Stream.of(Role.WORKER)).toList();
      };
    }
  }

  private final Kind kind;
  private final CommandRunner commands;
  private final Time time = Time.system();
  private final List<Thread> servers = new ArrayList<>();

  public Training(Kind kind, CommandRunner commands) {
    this.kind = kind;
    this.commands = commands;
  }

  public void run() throws IOException, InterruptedException, RefusedException {
    Path directory = Files.createTempDirectory("backstay-training-");
    try {
      LogSetup.asServer(Optional.of(directory.resolve("log").toString()));
      // Initializes logging before several servers try to at once.
      LoggerFactory.getLogger(Training.class).info("training the cache for {}", kind);
      Layout layout = new Layout(directory.resolve("group"));
      switch (kind) {
        case SERVERS -> trainServers(layout, directory.resolve("source.img"));
        case COMMANDS -> trainCommands(layout, directory.resolve("source.img"));
      }
    } finally {
      // Servers must stop before their files are deleted.
      servers.forEach(Thread::interrupt);
      for (Thread server : servers) server.join();
      delete(directory);
    }
  }

  private void trainServers(Layout layout, Path source)
      throws IOException, InterruptedException, RefusedException {
    GroupFile group = new Setup(layout, time).make(GroupOptions.DEFAULT);
    try (GroupConnection connection = new GroupConnection(layout, time)) {
      TrainingGroup servers = start(layout, group, connection);
      String place = PathPermission.place(group.node(), source.toString());
      new Approval(connection.client(group).connection())
          .permitPaths(TrainingVolume.NAME, List.of(place));
      new TrainingVolume(servers, source, layout.restores()).use();
      new TrainingLog(servers).use();
    }
    new ScratchGroup(commands, Map.of(), layout.directory(), time).run("status");
  }

  private void trainCommands(Layout layout, Path source)
      throws IOException, InterruptedException, RefusedException {
    Files.write(source, new byte[1 << 20]);
    try (var _ = TemporalTestServer.createGroup(layout, GroupOptions.DEFAULT, time);
        GroupConnection connection = new GroupConnection(layout, time)) {
      start(layout, GroupFile.read(layout), connection);
      ScratchGroup group = new ScratchGroup(commands, Map.of(), layout.directory(), time);
      group.succeed("volume", "add", "v", "--kind", "plain", "--device", source.toString());
      group.run("backup", "full", "v");
      group.succeed("restore", "v", "--to", source + ".restored");
      for (String line : List.of("status", "status -o json", "doctor", "point list v", "run list"))
        group.run(line.split(" "));
    }
  }

  private TrainingGroup start(Layout layout, GroupFile group, GroupConnection connection)
      throws IOException, InterruptedException, RefusedException {
    for (Role role : kind.roles()) serve(layout, group.servers(role).getFirst().name());
    TrainingGroup started = new TrainingGroup(group, connection.servers(group), time);
    started.begin();
    return started;
  }

  private void serve(Layout layout, String name) throws IOException {
    byte[] json = Files.readAllBytes(layout.config(name));
    ServerConfig config = Cbor.json().readValue(json, ServerConfig.class);
    servers.add(time.fork("train " + name, () -> serve(name, config)));
  }

  private void serve(String name, ServerConfig config) {
    try {
      new RoleProcess(config, Optional.empty(), time).run();
    } catch (IOException | RefusedException e) {
      System.err.println("training of " + name + ": " + e);
    } catch (InterruptedException e) {
      // Expected: the server was told to stop.
    }
  }

  private static void delete(Path directory) throws IOException {
    List<Path> all;
    try (Stream<Path> walk = Files.walk(directory)) {
      all = walk.sorted(Comparator.reverseOrder()).toList();
    }
    for (Path file : all) Files.deleteIfExists(file);
  }
}
