package io.backstay.roles;

import static io.backstay.roles.TwinGroup.MIB;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.diagnosis.VolumeCopy.Kind;
import io.backstay.seam.Directory;
import io.backstay.twin.MemoryDisk;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The possible failures of a {@link FailingGroup}'s servers, in the order in which they are
 * injected.
 */
enum GroupFailure {
  /** The proxies have lost diffs that the archive did not have yet. */
  ARCHIVE_LACKS_CHANGES(Kind.ARCHIVE, CopyCondition.DAMAGED) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      missChanges(failing, server, truth);
      failing.lose(failing.group.proxy);
      failing.lose(failing.group.otherProxy);
      truth.archives.put(server, Truth.Has.SOME);
      failing.server(server).start();
      failing.change();
    }
  },
  /** An unreachable proxy has changes that an archive lacks; another proxy has taken over. */
  PROXY_UNREACHABLE_WITH_CHANGES(Kind.SPOOL, CopyCondition.UNREACHABLE) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      missChanges(failing, "a1", truth);
      failing.server(server).die();
      truth.unreachable.add(server);
      truth.holding.add(server);
      truth.archives.merge(
          "a1", Truth.Has.SOME, (one, other) -> one.compareTo(other) < 0 ? one : other);
      failing.server("a1").start();
      failing.change();
    }
  },
  LOG_FULL(Kind.LOG, CopyCondition.DAMAGED) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      for (String proxy : List.of("p0", "p1"))
        if (!truth.unreachable.contains(proxy)) failing.server(proxy).die();
      while (failing.source.logInfo().discarded().isEmpty()) failing.source.putRandom(0, MIB);
      for (String proxy : List.of("p0", "p1"))
        if (!truth.unreachable.contains(proxy)) failing.server(proxy).start();
      truth.isLogWhole = false;
    }
  },
  /** The storage's disk was rolled back to an older copy, such as a VM snapshot. */
  STORAGE_OUTDATED(Kind.SOURCE, CopyCondition.OUTDATED) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      failing.group.storage.die();
      MemoryDisk copy = failing.group.storage.disk.copy();
      failing.group.storage.start();
      failing.change();
      if (truth.isProxyThere()) {
        failing.awaitSent();
        failing.awaitDelivery(truth.having(Truth.Has.ALL));
        truth.isNewerSent = true;
      }
      failing.group.storage.die();
      failing.group.storage.disk = copy;
      failing.group.storage.start();
      failing.source.write(5);
      truth.isRolledBack = true;
      truth.isLogWhole = false;
    }
  },
  STORAGE_LOST_TAIL(Kind.LOG, CopyCondition.OUTDATED) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      failing.source.write(1);
      String state = new String(own(failing).read("log-state"), StandardCharsets.UTF_8);
      Matcher tail = Pattern.compile("\"tail\" : \"([^\"]+)\"").matcher(state);
      if (!tail.find()) throw new AssertionError(state);
      failing.group.storage.die();
      failing.group.storage.disk.sharedMemories().delete(tail.group(1));
      failing.group.storage.start();
      truth.isTailThere = false;
    }
  },
  STORAGE_LOST_METADATA(Kind.LOG, CopyCondition.LOST) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      failing.group.storage.die();
      for (String name : List.of("metadata", "metadata-copy")) own(failing).delete(name);
      failing.group.storage.start();
    }
  },
  DATA_GONE(Kind.SOURCE, CopyCondition.LOST) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      failing.group.storage.die();
      failing.group.storage.disk.devices().delete(FailingGroup.DEVICE);
      failing.group.storage.start();
      truth.isDataThere = false;
    }
  },
  DATA_BLANK(Kind.SOURCE, CopyCondition.LOST) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      failing.group.storage.die();
      failing.group.storage.disk.devices().delete(FailingGroup.DEVICE);
      failing.group.storage.disk.devices().create(FailingGroup.DEVICE, 2 * MIB).close();
      failing.group.storage.start();
      truth.isDataThere = false;
    }
  },
  STORAGE_UNREACHABLE(Kind.SOURCE, CopyCondition.UNREACHABLE) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) {
      unreachable(failing, server, truth);
    }
  },
  ARCHIVE_LOST(Kind.ARCHIVE, CopyCondition.LOST) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      failing.lose(failing.server(server));
      truth.archives.put(server, Truth.Has.NOTHING);
    }
  },
  /** The archive knows the volume, but its first backup was interrupted. */
  ARCHIVE_INCOMPLETE(Kind.ARCHIVE, CopyCondition.INCOMPLETE) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      failing.lose(failing.server(server));
      failing.add(failing.server(server));
      truth.archives.put(server, Truth.Has.NOTHING);
    }
  },
  ARCHIVE_UNREACHABLE(Kind.ARCHIVE, CopyCondition.UNREACHABLE) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) {
      unreachable(failing, server, truth);
    }
  },
  PROXY_UNREACHABLE(Kind.SPOOL, CopyCondition.UNREACHABLE) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) {
      unreachable(failing, server, truth);
    }
  },
  /** The archives have all diffs of the lost proxy. */
  PROXY_LOST(Kind.SPOOL, CopyCondition.HEALTHY) {
    @Override
    void make(FailingGroup failing, String server, Truth truth) throws Exception {
      failing.lose(failing.server(server));
    }
  };

  final Kind kind;
  final CopyCondition condition;

  GroupFailure(Kind kind, CopyCondition condition) {
    this.kind = kind;
    this.condition = condition;
  }

  abstract void make(FailingGroup failing, String server, Truth truth) throws Exception;

  VolumeCopy copy(String server) {
    return new VolumeCopy(kind, server);
  }

  /** For example "archive-unreachable". */
  String externalName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  private static void unreachable(FailingGroup failing, String server, Truth truth) {
    failing.server(server).die();
    truth.unreachable.add(server);
  }

  /** The archive is down while the volume is written; a proxy keeps the changes for it. */
  private static void missChanges(FailingGroup failing, String archive, Truth truth)
      throws Exception {
    failing.server(archive).die();
    failing.change();
    failing.awaitSent();
    failing.awaitDelivery(
        truth.having(Truth.Has.ALL).stream().filter(other -> !other.equals(archive)).toList());
  }

  private static Directory own(FailingGroup failing) {
    return failing.group.storage.disk.directory("/state/volumes/vol0");
  }
}
