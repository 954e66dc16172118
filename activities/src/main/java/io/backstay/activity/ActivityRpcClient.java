package io.backstay.activity;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.Reservation;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.TrashEntry;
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
 * activity failures. Temporal shows them, and retries if the refusal advises it.
 */
public final class ActivityRpcClient {
  /** After this many lost connections in a row, a server counts as unreachable. */
  private static final int TRIES = 3;

  /** After this long, a server counts as unreachable. Must be shorter than the activity timeout. */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final ServerRpc servers;
  private final Env env;

  public ActivityRpcClient(ServerRpc servers, Env env) {
    this.servers = servers;
    this.env = env;
  }

  /**
   * Returns the reply of the expected type.
   *
   * @throws ApplicationFailure an {@link ApplicationFailures} for a refusal, or for {@code
   *     unreachable}
   */
  public <T extends Reply> T call(String server, Command command, Class<T> expected) {
    Reply reply = callAllowingErrorReply(server, command);
    if (expected.isInstance(reply)) return expected.cast(reply);
    throw unexpectedReply(command.getClass().getSimpleName() + " at " + server, reply);
  }

  /** Like {@link #call}, but empty if the server is unreachable. */
  public <T extends Reply> Optional<T> callIfReachable(
      String server, Command command, Class<T> expected) {
    return Optional.ofNullable(callAllReachable(List.of(server), command, expected).get(server));
  }

  /**
   * The replies of all reachable servers, by name. The servers are queried in parallel, so a hung
   * server does not delay the others.
   */
  public <T extends Reply> Map<String, T> callAllReachable(
      Collection<String> asked, Command command, Class<T> expected) {
    Map<String, T> replies = new ConcurrentHashMap<>();
    Map<Thread, WakeSignal> asking = new HashMap<>();
    for (String server : asked) {
      WakeSignal done = env.newSignal();
      Runnable question =
          () -> {
            try {
              tryCall(server, command, expected).ifPresent(reply -> replies.put(server, reply));
            } finally {
              done.signal();
            }
          };
      asking.put(env.startVirtualThread("ask " + server, question), done);
    }
    long until = env.nanoTime() + TIMEOUT.toNanos();
    try {
      for (WakeSignal done : asking.values())
        done.await(Duration.ofNanos(Math.max(1, until - env.nanoTime())));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    asking.keySet().forEach(Thread::interrupt);
    return Map.copyOf(replies);
  }

  /** Tells the volume's senders to retry their transfers now. Returns whether all have accepted. */
  public boolean kickTransfers(VolumeRecord record) {
    return callAllReachable(
            record.storageAndProxies(), new Command.Kick(record.volume()), Reply.Done.class)
        .keySet()
        .containsAll(record.storageAndProxies());
  }

  private <T extends Reply> Optional<T> tryCall(String server, Command command, Class<T> expected) {
    try {
      return Optional.of(callWithRetries(server, command, expected));
    } catch (ApplicationFailure e) {
      return Optional.empty();
    }
  }

  /** Like {@link #call}, but retries at once, because a cached connection may be stale. */
  public <T extends Reply> T callWithRetries(String server, Command command, Class<T> expected) {
    for (int tries = 1; ; tries++) {
      try {
        return call(server, command, expected);
      } catch (ApplicationFailure e) {
        if (tries == TRIES) throw e;
      }
    }
  }

  /** What the server knows about a volume; empty if only the volume's ledger is left there. */
  public static Optional<Reply.VolumeInfo> existingVolume(Reply.Volumes volumes, String volume) {
    return volumes.find(volume).filter(known -> !known.state().equals("CLEAR"));
  }

  private static ApplicationFailure unexpectedReply(String attempted, Reply reply) {
    if (reply instanceof Reply.Refused refused) return toFailure(refused);
    return ApplicationFailures.of(
        ErrorInfo.of(ErrorCode.OTHER, "a server sent an unexpected response")
            .attempted(attempted)
            .found(reply.getClass().getSimpleName())
            .next("check that the worker and the server run the same release"));
  }

  static ApplicationFailure unexpectedReply(
      OperationActivities.OperationRequest request, Reply reply) {
    return unexpectedReply(
        "%s of %s at %s"
            .formatted(request.work().kind().externalName(), request.volume(), request.server()),
        reply);
  }

  /** Returns the reply, which may be a refusal. */
  public Reply callAllowingErrorReply(String server, Command command) {
    try {
      return servers.call(server, command);
    } catch (IOException e) {
      throw unreachable(server, command.getClass().getSimpleName() + " at " + server, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw timeoutFailure(server);
    }
  }

  /**
   * The failure for a call that timed out waiting for a reply (see {@link
   * ShortActivityInterceptor}).
   */
  static ApplicationFailure timeoutFailure(String server) {
    return ApplicationFailures.of(
        ErrorInfo.of(ErrorCode.UNREACHABLE, server + " cannot be reached: it does not answer")
            .next("Backstay will retry until the server responds"),
        new ApplicationFailures.UnreachableServer(server, "it does not answer"));
  }

  /** A run that has lost its reservation always fails with the same code. */
  static ApplicationFailure toFailure(Reply.Refused refused) {
    ErrorInfo error = refused.error();
    boolean isNamed = error.code() == ErrorCode.SUPERSEDED;
    if (error.code().retryAdvice() == ErrorCode.RetryAdvice.FENCED && !isNamed) {
      return ApplicationFailures.of(
          new ErrorInfo(
              ErrorCode.SUPERSEDED,
              "another run has taken over the volume; this run is stopping without rolling"
                  + " anything back",
              error.attempted(),
              "%s: %s %s".formatted(error.code().externalName(), error.message(), error.found()),
              "to see the other run: backstay run list"));
    }
    Optional<Reservation> holder = refused.holder();
    return holder.isPresent()
        ? ApplicationFailures.of(error, holder.get())
        : ApplicationFailures.of(error);
  }

  private static ApplicationFailure unreachable(String server, String attempted, IOException e) {
    return ApplicationFailures.of(
        ErrorInfo.of(ErrorCode.UNREACHABLE, String.valueOf(e.getMessage()))
            .attempted(attempted)
            .next("Backstay will retry until the server is back"),
        new ApplicationFailures.UnreachableServer(server, UnreachableException.reasonOf(e)));
  }

  /** The newest available copy of the catalog. */
  public CatalogView fetchCatalog() {
    try {
      return servers.fetchCatalog();
    } catch (IOException e) {
      throw unreachable(
          UnreachableException.serverOf(e).orElse("the catalog"), "read the catalog", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw timeoutFailure("the catalog");
    }
  }

  /**
   * The operator's permission for a run; empty if there is none yet.
   *
   * @param operation original run id, or an operation id that starts with it
   */
  Optional<SignedContent> findGrant(String operation) {
    Command find = new Command.FindGrant(Command.StartOperation.runIdOf(operation));
    return call(ServerRpc.CATALOG, find, Reply.GrantLookup.class).grant();
  }

  public List<ScheduleRecord> fetchSchedules() {
    return call(ServerRpc.CATALOG, new Command.ListSchedules(), Reply.Schedules.class).schedules();
  }

  /**
   * Looks up a volume in the local copy of the catalog, which may be stale, and then in the catalog
   * itself. If neither has it, fails with {@code unknown-volume} and lists the known volumes.
   */
  public VolumeRecord lookUpVolume(String name) {
    if (!Names.isQuarantined(name)) return requireVolumeRecord(name);
    try {
      return TrashEntry.fetchDeletedVolumeRecord(servers, name)
          .orElseGet(
              () -> requireVolumeRecord(Names.nameBeforeQuarantine(name)).withQuarantineName(name));
    } catch (IOException e) {
      throw unreachable(
          UnreachableException.serverOf(e).orElse("the catalog"),
          "look up the record for " + name,
          e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw timeoutFailure("an archive");
    }
  }

  private VolumeRecord requireVolumeRecord(String name) {
    VolumeRecord known = fetchCatalog().volumes().get(name);
    if (known != null) return known;
    Reply.CatalogRecords records =
        call(ServerRpc.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
    TreeSet<String> names = new TreeSet<>();
    for (SignedContent signed : records.volumeRecords()) {
      VolumeRecord record = readVolume(signed);
      if (record.volume().equals(name)) return record;
      names.add(record.volume());
    }
    throw ApplicationFailures.of(
        ErrorInfo.of(ErrorCode.UNKNOWN_VOLUME, "there is no volume '%s'".formatted(name))
            .attempted("look up the record for " + name)
            .found(
                names.isEmpty()
                    ? "no volumes"
                    : "volumes " + Names.formatFirstFew(List.copyOf(names)))
            .next(
                "to see all volumes: backstay volume list; to add one: backstay volume add"
                    + " --help"));
  }

  static VolumeRecord readVolume(SignedContent signed) {
    try {
      return Cbor.decodeVolumeRecord(signed);
    } catch (IOException e) {
      throw ApplicationFailures.of(
          ErrorInfo.of(ErrorCode.OTHER, "the catalog's response cannot be parsed")
              .found(String.valueOf(e.getMessage()))
              .next("check that the worker and the catalog run the same release"));
    }
  }
}
