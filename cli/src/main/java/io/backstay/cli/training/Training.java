package io.backstay.cli.training;

import io.backstay.cli.command.CommandRunner;
import io.backstay.cli.command.Shell;
import io.backstay.cli.process.LogSetup;
import io.backstay.cli.process.RoleProcess;
import io.backstay.client.run.Approval;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Setup;
import io.backstay.host.group.TemporalServer;
import io.backstay.model.PathPermission;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.seam.Time;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Cbor;
import io.backstay.worker.TemporalAccess;
import io.grpc.Server;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Starts all servers in one process and sends them requests. The launcher runs it once after a
 * build, so that the JVM can store the loaded classes for faster starts (JEP 483). The replies are
 * discarded.
 */
public final class Training {
  private static final Duration SETTLE = Duration.ofSeconds(2);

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

    private List<String> commands() {
      return switch (this) {
        case SERVERS -> List.of("status");
        case COMMANDS ->
            List.of(
                "status",
                "status -o json",
                "volume list",
                "point list v -o json",
                "run list -o json",
                "volume add v --kind plain --device /dev/null",
                "backup full v",
                "backup full v -o json",
                "restore v --to /dev/null");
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
      Layout layout = new Layout(directory.resolve("group"));
      GroupFile group = new Setup(layout, time).make(GroupOptions.DEFAULT);
      Optional<Server> temporal =
          kind == Kind.COMMANDS ? Optional.of(temporal(layout, group)) : Optional.empty();
      for (Role role : kind.roles()) serve(layout, group.servers(role).getFirst().name());
      time.sleep(SETTLE);
      if (kind == Kind.SERVERS) moveBytes(layout, group, directory);
      for (String line : kind.commands()) commands.run(shell(layout), line.split(" "));
      temporal.ifPresent(Server::shutdownNow);
    } finally {
      // Servers must stop before their files are deleted.
      servers.forEach(Thread::interrupt);
      for (Thread server : servers) server.join();
      delete(directory);
    }
  }

  private void moveBytes(Layout layout, GroupFile group, Path directory)
      throws IOException, InterruptedException, RefusedException {
    Path source = directory.resolve("source.img");
    try (GroupConnection connection = new GroupConnection(layout, time)) {
      TrainingGroup servers = new TrainingGroup(group, connection.servers(group), time);
      servers.begin();
      String place = PathPermission.place(group.node(), source.toString());
      new Approval(connection.client(group).connection())
          .permitPaths(TrainingVolume.NAME, List.of(place));
      new TrainingVolume(servers, source, layout.restores()).use();
      new TrainingLog(servers).use();
    }
  }

  private static Server temporal(Layout layout, GroupFile group) throws IOException {
    String address = group.temporal().address();
    int port = Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
    return TemporalAccess.closedServer(port, TemporalServer.identity(layout))
        .addService(new TrainingTemporal())
        .build()
        .start();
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

  private Shell shell(Layout layout) {
    PrintStream nowhere =
        new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);
    return new Shell(
        new ByteArrayInputStream(new byte[0]),
        nowhere,
        nowhere,
        Map.of("BACKSTAY_DIR", layout.directory().toString()),
        time);
  }

  private static void delete(Path directory) throws IOException {
    List<Path> all;
    try (Stream<Path> walk = Files.walk(directory)) {
      all = walk.sorted(Comparator.reverseOrder()).toList();
    }
    for (Path file : all) Files.deleteIfExists(file);
  }
}
