package io.backstay.activity;

import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Reservation;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Recoverable;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.temporal.failure.ApplicationFailure;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Sends commands to servers for activities. Refusals and unreachable servers become failures, which
 * Temporal shows and, depending on the refusal's advice, retries (rule K4).
 */
public final class ServerCalls {
  /** After this many lost connections in a row, a server counts as away. */
  private static final int TRIES = 3;

  /**
   * Less than the time limit of an activity: a server that does not answer within this time counts
   * as away, too.
   */
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  private final Servers servers;
  private final Time time;

  public ServerCalls(Servers servers, Time time) {
    this.servers = servers;
    this.time = time;
  }

  /**
   * Returns the reply of the expected type.
   *
   * @throws ApplicationFailure a {@link RefusalFailure} for a refusal, or for {@code unreachable}
   */
  public <T extends Reply> T ask(String server, Command command, Class<T> expected) {
    Reply reply = asked(server, command);
    if (expected.isInstance(reply)) return expected.cast(reply);
    throw unexpected(command.getClass().getSimpleName() + " at " + server, reply);
  }

  /** Like {@link #ask}, but empty if the server is away. */
  public <T extends Reply> Optional<T> askIfThere(
      String server, Command command, Class<T> expected) {
    return Optional.ofNullable(askThoseThere(List.of(server), command, expected).get(server));
  }

  /**
   * The answers of all servers that are not away, by their names. All are asked at the same time,
   * so a server that hangs does not delay the others.
   */
  public <T extends Reply> Map<String, T> askThoseThere(
      Collection<String> asked, Command command, Class<T> expected) {
    Map<String, T> answers = new ConcurrentHashMap<>();
    Map<Thread, Gate> asking = new HashMap<>();
    for (String server : asked) {
      Gate done = time.gate();
      Runnable question =
          () -> {
            try {
              tryToAsk(server, command, expected).ifPresent(reply -> answers.put(server, reply));
            } finally {
              done.open();
            }
          };
      asking.put(time.fork("ask " + server, question), done);
    }
    long until = time.nanos() + PATIENCE.toNanos();
    try {
      for (Gate done : asking.values())
        done.await(Duration.ofNanos(Math.max(1, until - time.nanos())));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    asking.keySet().forEach(Thread::interrupt);
    return Map.copyOf(answers);
  }

  private <T extends Reply> Optional<T> tryToAsk(
      String server, Command command, Class<T> expected) {
    for (int tries = 1; ; tries++) {
      try {
        return Optional.of(ask(server, command, expected));
      } catch (ApplicationFailure e) {
        if (tries == TRIES) return Optional.empty();
      }
    }
  }

  /** The server's facts about a volume; empty if the server has nothing but a ledger of it. */
  public static Optional<Reply.VolumeFacts> known(Reply.Volumes volumes, String volume) {
    return volumes.find(volume).filter(its -> !its.state().equals("CLEAR"));
  }

  /** The failure for a refusal, or for an answer of an unexpected type. */
  private static ApplicationFailure unexpected(String attempted, Reply reply) {
    if (reply instanceof Reply.Refused refused) return failure(refused);
    return RefusalFailure.of(
        Refusal.of(RefusalCode.OTHER, "a server gave an unexpected answer")
            .attempted(attempted)
            .found(reply.getClass().getSimpleName())
            .next("compare the releases of worker and server"));
  }

  static ApplicationFailure unexpected(OperationActivities.Order order, Reply reply) {
    return unexpected(
        "%s of %s at %s".formatted(order.work().kind().word(), order.volume(), order.server()),
        reply);
  }

  /** Returns the reply, which may be a refusal. */
  public Reply asked(String server, Command command) {
    try {
      return servers.call(server, command);
    } catch (IOException e) {
      throw unreachable(command.getClass().getSimpleName() + " at " + server, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw silent(server);
    }
  }

  /** The call was aborted before there was an answer (see {@link ShortActivities}). */
  private static ApplicationFailure silent(String server) {
    return RefusalFailure.of(
        Refusal.of(RefusalCode.UNREACHABLE, server + " cannot be reached: it does not answer")
            .next("Backstay tries again until it answers"));
  }

  /** A run that has lost its reservation always fails with the same code (rule K2). */
  static ApplicationFailure failure(Reply.Refused refused) {
    Refusal refusal = refused.refusal();
    boolean isNamed = refusal.code() == RefusalCode.SUPERSEDED;
    if (refusal.code().advice() == RefusalCode.Advice.FENCED && !isNamed) {
      return RefusalFailure.of(
          new Refusal(
              RefusalCode.SUPERSEDED,
              "another run has taken over the volume; this run ends and undoes nothing",
              refusal.attempted(),
              "%s: %s %s".formatted(refusal.code().word(), refusal.message(), refusal.found()),
              "backstay run list shows the other one"));
    }
    Optional<Reservation> holder = refused.holder();
    return holder.isPresent()
        ? RefusalFailure.of(refusal, holder.get())
        : RefusalFailure.of(refusal);
  }

  private static ApplicationFailure unreachable(String attempted, IOException e) {
    return RefusalFailure.of(
        Refusal.of(RefusalCode.UNREACHABLE, String.valueOf(e.getMessage()))
            .attempted(attempted)
            .next("Backstay retries until the server is back"));
  }

  /** The newest available copy of the catalog (rule K1). */
  public CatalogView catalog() {
    try {
      return servers.catalog();
    } catch (IOException e) {
      throw unreachable("read the catalog", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw silent("the catalog");
    }
  }

  /**
   * The operator's permission for a run (rule U3); empty if there is none yet.
   *
   * @param operation original run id, or an operation id that begins with it
   */
  Optional<Signed> grant(String operation) {
    Command find = new Command.FindGrant(Command.Start.runOf(operation));
    return ask(catalogServer(), find, Reply.Granted.class).grant();
  }

  public List<ScheduleRecord> schedules() {
    return ask(catalogServer(), new Command.ListSchedules(), Reply.Schedules.class).schedules();
  }

  /** The catalog's server name. */
  String catalogServer() {
    return catalog().servers(Role.CATALOG).stream()
        .map(ServerRecord::name)
        .findFirst()
        .orElseThrow(() ->
            RefusalFailure.of(
                Refusal.of(RefusalCode.STARTING, "no catalog server is known yet")
                    .attempted("read the catalog")
                    .next("backstay status shows the servers of the group")));
  }

  /**
   * The record of a volume. If the local copy of the catalog does not have it, the catalog itself
   * is asked, because the copy may be old. Only then does it fail with {@code unknown-volume}, and
   * lists the existing names (rule F3).
   */
  public ProtectionRecord volume(String name) {
    if (!Names.isPutAside(name)) return known(name);
    try {
      return Recoverable.record(servers, name)
          .orElseGet(() -> known(Names.volumeOf(name)).named(name));
    } catch (IOException e) {
      throw unreachable("find the record of " + name, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw silent("an archive");
    }
  }

  private ProtectionRecord known(String name) {
    ProtectionRecord known = catalog().volumes().get(name);
    if (known != null) return known;
    Reply.CatalogRecords records =
        ask(catalogServer(), new Command.ReadCatalog(), Reply.CatalogRecords.class);
    TreeSet<String> names = new TreeSet<>();
    for (Signed signed : records.protections()) {
      ProtectionRecord record = read(signed);
      if (record.volume().equals(name)) return record;
      names.add(record.volume());
    }
    throw RefusalFailure.of(
        Refusal.of(RefusalCode.UNKNOWN_VOLUME, "there is no volume '%s'".formatted(name))
            .attempted("find the record of " + name)
            .found(
                names.isEmpty() ? "no volumes at all" : "volumes " + Names.some(List.copyOf(names)))
            .next(
                "to see all volumes: backstay volume list; to add one: backstay volume add"
                    + " --help"));
  }

  static ProtectionRecord read(Signed signed) {
    try {
      return Cbor.volume(signed);
    } catch (IOException e) {
      throw RefusalFailure.of(
          Refusal.of(RefusalCode.OTHER, "the catalog's answer cannot be read")
              .found(String.valueOf(e.getMessage()))
              .next("compare the releases of worker and catalog"));
    }
  }
}
