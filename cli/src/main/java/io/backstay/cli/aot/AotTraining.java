package io.backstay.cli.aot;

import io.backstay.cli.command.CommandRunner;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.harness.TemporalTestServer;
import io.backstay.cli.process.LogSetup;
import io.backstay.cli.process.ServerRunner;
import io.backstay.client.run.GrantIssuer;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.model.BackstayException;
import io.backstay.model.PathPermission;
import io.backstay.model.Role;
import io.backstay.platform.Env;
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
public final class AotTraining {

  /** Each kind has its own class cache, so that servers do not map the worker's classes. */
  public enum ClassCacheKind {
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

  private final ClassCacheKind kind;
  private final CommandRunner commands;
  private final Env env = Env.system();
  private final List<Thread> servers = new ArrayList<>();

  public AotTraining(ClassCacheKind kind, CommandRunner commands) {
    this.kind = kind;
    this.commands = commands;
  }

  public void run() throws IOException, InterruptedException, BackstayException {
    Path directory = Files.createTempDirectory("backstay-training-");
    try {
      LogSetup.configureForServer(Optional.of(directory.resolve("log").toString()));
      // Initializes logging before several servers try to at once.
      LoggerFactory.getLogger(AotTraining.class).info("training the cache for {}", kind);
      GroupLayout layout = new GroupLayout(directory.resolve("group"));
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

  private void trainServers(GroupLayout layout, Path source)
      throws IOException, InterruptedException, BackstayException {
    GroupConfigFile group =
        new GroupSetup(layout, env).createOrUpdateFiles(GroupStartOptions.DEFAULT);
    try (GroupConnection connection = new GroupConnection(layout, env)) {
      AotTrainingGroup servers = start(layout, group, connection);
      String place = PathPermission.formatHostPath(group.host(), source.toString());
      new GrantIssuer(connection.client(group).connection())
          .permitPaths(PlainVolumeWorkload.NAME, List.of(place));
      new PlainVolumeWorkload(servers, source, layout.unsignedRestoresDirectory()).run();
      new LoggedVolumeWorkload(servers).run();
    }
    new ScratchGroup(commands, Map.of(), layout.directory(), env).run("status");
  }

  private void trainCommands(GroupLayout layout, Path source)
      throws IOException, InterruptedException, BackstayException {
    Files.write(source, new byte[1 << 20]);
    try (var _ = TemporalTestServer.createGroup(layout, GroupStartOptions.DEFAULT, env);
        GroupConnection connection = new GroupConnection(layout, env)) {
      start(layout, GroupConfigFile.read(layout), connection);
      ScratchGroup group = new ScratchGroup(commands, Map.of(), layout.directory(), env);
      group.runChecked("volume", "add", "v", "--kind", "plain", "--device", source.toString());
      group.run("backup", "full", "v");
      group.runChecked("restore", "v", "--to", source + ".restored");
      for (String line : List.of("status", "status -o json", "doctor", "point list v", "run list"))
        group.run(line.split(" "));
    }
  }

  private AotTrainingGroup start(
      GroupLayout layout, GroupConfigFile group, GroupConnection connection)
      throws IOException, InterruptedException, BackstayException {
    for (Role role : kind.roles()) serve(layout, group.servers(role).getFirst().name());
    AotTrainingGroup started = new AotTrainingGroup(group, connection.serverRpc(group), env);
    started.registerServers();
    return started;
  }

  private void serve(GroupLayout layout, String name) throws IOException {
    byte[] json = Files.readAllBytes(layout.serverConfigFile(name));
    ServerConfig config = Cbor.jsonMapper().readValue(json, ServerConfig.class);
    servers.add(env.startVirtualThread("train " + name, () -> serve(name, config)));
  }

  private void serve(String name, ServerConfig config) {
    try {
      new ServerRunner(config, Optional.empty(), env).run();
    } catch (IOException | BackstayException e) {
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
