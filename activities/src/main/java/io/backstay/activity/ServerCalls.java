package io.backstay.activity;

import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Reservation;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.Signed;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Recoverable;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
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
 * Sends commands to servers on behalf of activities. Refusals and unreachable servers become
 * activity failures. Temporal shows them, and retries if the refusal advises it (rule K4).
 */
public final class ServerCalls {
  /** After this many lost connections in a row, a server counts as unreachable. */
  private static final int TRIES = 3;

  /** After this long, a server counts as unreachable. Must be shorter than the activity timeout. */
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

  /** Like {@link #ask}, but empty if the server is unreachable. */
  public <T extends Reply> Optional<T> askIfThere(
      String server, Command command, Class<T> expected) {
    return Optional.ofNullable(askThoseThere(List.of(server), command, expected).get(server));
  }

  /**
   * The replies of all reachable servers, by name. The servers are queried in parallel, so a hung
   * server does not delay the others.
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

  /** Tells the volume's senders to retry their transfers now. Returns whether all have accepted. */
  public boolean kick(ProtectionRecord record) {
    return askThoseThere(record.senders(), new Command.Kick(record.volume()), Reply.Done.class)
        .keySet()
        .containsAll(record.senders());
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

  /** What the server knows about a volume; empty if only the volume's ledger is left there. */
  public static Optional<Reply.VolumeFacts> known(Reply.Volumes volumes, String volume) {
    return volumes.find(volume).filter(known -> !known.state().equals("CLEAR"));
  }

  private static ApplicationFailure unexpected(String attempted, Reply reply) {
    if (reply instanceof Reply.Refused refused) return failure(refused);
    return RefusalFailure.of(
        Refusal.of(RefusalCode.OTHER, "a server sent an unexpected response")
            .attempted(attempted)
            .found(reply.getClass().getSimpleName())
            .next("check that the worker and the server run the same release"));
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
      throw unreachable(server, command.getClass().getSimpleName() + " at " + server, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw silent(server);
    }
  }

  /** The failure for a call that timed out waiting for a reply (see {@link ShortActivities}). */
  static ApplicationFailure silent(String server) {
    return RefusalFailure.of(
        Refusal.of(RefusalCode.UNREACHABLE, server + " cannot be reached: it does not answer")
            .next("Backstay will retry until the server responds"),
        new RefusalFailure.Unanswered(server, "it does not answer"));
  }

  /** A run that has lost its reservation always fails with the same code (rule K2). */
  static ApplicationFailure failure(Reply.Refused refused) {
    Refusal refusal = refused.refusal();
    boolean isNamed = refusal.code() == RefusalCode.SUPERSEDED;
    if (refusal.code().advice() == RefusalCode.Advice.FENCED && !isNamed) {
      return RefusalFailure.of(
          new Refusal(
              RefusalCode.SUPERSEDED,
              "another run has taken over the volume; this run is stopping without rolling"
                  + " anything back",
              refusal.attempted(),
              "%s: %s %s".formatted(refusal.code().word(), refusal.message(), refusal.found()),
              "to see the other run: backstay run list"));
    }
    Optional<Reservation> holder = refused.holder();
    return holder.isPresent()
        ? RefusalFailure.of(refusal, holder.get())
        : RefusalFailure.of(refusal);
  }

  private static ApplicationFailure unreachable(String server, String attempted, IOException e) {
    return RefusalFailure.of(
        Refusal.of(RefusalCode.UNREACHABLE, String.valueOf(e.getMessage()))
            .attempted(attempted)
            .next("Backstay will retry until the server is back"),
        new RefusalFailure.Unanswered(server, UnreachableException.reasonOf(e)));
  }

  /** The newest available copy of the catalog (rule K1). */
  public CatalogView catalog() {
    try {
      return servers.catalog();
    } catch (IOException e) {
      throw unreachable(
          UnreachableException.serverOf(e).orElse("the catalog"), "read the catalog", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw silent("the catalog");
    }
  }

  /**
   * The operator's permission for a run (rule U3); empty if there is none yet.
   *
   * @param operation original run id, or an operation id that starts with it
   */
  Optional<Signed> grant(String operation) {
    Command find = new Command.FindGrant(Command.Start.runOf(operation));
    return ask(Servers.CATALOG, find, Reply.Granted.class).grant();
  }

  public List<ScheduleRecord> schedules() {
    return ask(Servers.CATALOG, new Command.ListSchedules(), Reply.Schedules.class).schedules();
  }

  /**
   * Looks up a volume in the local copy of the catalog, which may be stale, and then in the catalog
   * itself. If neither has it, fails with {@code unknown-volume} and lists the known volumes (rule
   * F3).
   */
  public ProtectionRecord volume(String name) {
    if (!Names.isSetAside(name)) return known(name);
    try {
      return Recoverable.record(servers, name)
          .orElseGet(() -> known(Names.volumeOf(name)).named(name));
    } catch (IOException e) {
      throw unreachable(
          UnreachableException.serverOf(e).orElse("the catalog"),
          "look up the record for " + name,
          e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw silent("an archive");
    }
  }

  private ProtectionRecord known(String name) {
    ProtectionRecord known = catalog().volumes().get(name);
    if (known != null) return known;
    Reply.CatalogRecords records =
        ask(Servers.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
    TreeSet<String> names = new TreeSet<>();
    for (Signed signed : records.protections()) {
      ProtectionRecord record = read(signed);
      if (record.volume().equals(name)) return record;
      names.add(record.volume());
    }
    throw RefusalFailure.of(
        Refusal.of(RefusalCode.UNKNOWN_VOLUME, "there is no volume '%s'".formatted(name))
            .attempted("look up the record for " + name)
            .found(names.isEmpty() ? "no volumes" : "volumes " + Names.some(List.copyOf(names)))
            .next(
                "to see all volumes: backstay volume list; to add one: backstay volume add"
                    + " --help"));
  }

  static ProtectionRecord read(Signed signed) {
    try {
      return Cbor.volume(signed);
    } catch (IOException e) {
      throw RefusalFailure.of(
          Refusal.of(RefusalCode.OTHER, "the catalog's response cannot be parsed")
              .found(String.valueOf(e.getMessage()))
              .next("check that the worker and the catalog run the same release"));
    }
  }
}
