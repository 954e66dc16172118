package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.diagnosis.VolumeCopy.Kind;
import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Directory;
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
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      missChanges(failing, server, recoveryOracle);
      failing.lose(failing.group.proxy);
      failing.lose(failing.group.otherProxy);
      recoveryOracle.archives.put(server, RecoveryOracle.PointsState.SOME);
      failing.server(server).start();
      writeAndDeliver(failing, recoveryOracle);
    }
  },
  /** An unreachable proxy has changes that an archive lacks; another proxy has taken over. */
  PROXY_UNREACHABLE_WITH_CHANGES(Kind.SPOOL, CopyCondition.UNREACHABLE) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      missChanges(failing, "a1", recoveryOracle);
      failing.server(server).kill();
      recoveryOracle.unreachable.add(server);
      recoveryOracle.holding.add(server);
      recoveryOracle.archives.merge(
          "a1",
          RecoveryOracle.PointsState.SOME,
          (has, other) -> has.compareTo(other) < 0 ? has : other);
      failing.server("a1").start();
      writeAndDeliver(failing, recoveryOracle);
    }
  },
  LOG_FULL(Kind.LOG, CopyCondition.DAMAGED) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      for (String proxy : List.of("p0", "p1"))
        if (!recoveryOracle.unreachable.contains(proxy)) failing.server(proxy).kill();
      while (failing.source.logInfo().discarded().isEmpty()) failing.source.putRandom(0, MIB);
      for (String proxy : List.of("p0", "p1"))
        if (!recoveryOracle.unreachable.contains(proxy)) failing.server(proxy).start();
      recoveryOracle.isLogWhole = false;
    }
  },
  /** The storage's disk was rolled back to an older copy, such as a VM snapshot. */
  STORAGE_OUTDATED(Kind.SOURCE, CopyCondition.OUTDATED) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      failing.group.storage.kill();
      MemoryDisk copy = failing.group.storage.disk.copy();
      failing.group.storage.start();
      writeAndDeliver(failing, recoveryOracle);
      recoveryOracle.isNewerSent = recoveryOracle.isAnyProxyReachable();
      failing.group.storage.kill();
      failing.group.storage.disk = copy;
      failing.group.storage.start();
      failing.source.write(5);
      recoveryOracle.isRolledBack = true;
      recoveryOracle.isLogWhole = false;
    }
  },
  STORAGE_LOST_TAIL(Kind.LOG, CopyCondition.OUTDATED) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      failing.source.write(1);
      String state = new String(own(failing).read("log-state"), StandardCharsets.UTF_8);
      Matcher tail = Pattern.compile("\"tail\" : \"([^\"]+)\"").matcher(state);
      if (!tail.find()) throw new AssertionError(state);
      failing.group.storage.kill();
      failing.group.storage.disk.sharedMemoryStore().deleteSegment(tail.group(1));
      failing.group.storage.start();
      recoveryOracle.isTailThere = false;
    }
  },
  STORAGE_LOST_METADATA(Kind.LOG, CopyCondition.LOST) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      failing.group.storage.kill();
      for (String name : List.of("metadata", "metadata-copy")) own(failing).delete(name);
      failing.group.storage.start();
    }
  },
  DATA_GONE(Kind.SOURCE, CopyCondition.LOST) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      failing.group.storage.kill();
      failing.group.storage.disk.devices().delete(FailingGroup.DEVICE);
      failing.group.storage.start();
      recoveryOracle.isDataThere = false;
    }
  },
  DATA_BLANK(Kind.SOURCE, CopyCondition.LOST) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      failing.group.storage.kill();
      failing.group.storage.disk.devices().delete(FailingGroup.DEVICE);
      failing.group.storage.disk.devices().create(FailingGroup.DEVICE, 2 * MIB).close();
      failing.group.storage.start();
      recoveryOracle.isDataThere = false;
    }
  },
  STORAGE_UNREACHABLE(Kind.SOURCE, CopyCondition.UNREACHABLE) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle) {
      unreachable(failing, server, recoveryOracle);
    }
  },
  ARCHIVE_LOST(Kind.ARCHIVE, CopyCondition.LOST) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      failing.lose(failing.server(server));
      recoveryOracle.archives.put(server, RecoveryOracle.PointsState.NOTHING);
    }
  },
  /** The archive knows the volume, but its first backup was interrupted. */
  ARCHIVE_INCOMPLETE(Kind.ARCHIVE, CopyCondition.INCOMPLETE) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      failing.lose(failing.server(server));
      failing.add(failing.server(server));
      recoveryOracle.archives.put(server, RecoveryOracle.PointsState.NOTHING);
    }
  },
  ARCHIVE_UNREACHABLE(Kind.ARCHIVE, CopyCondition.UNREACHABLE) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle) {
      unreachable(failing, server, recoveryOracle);
    }
  },
  PROXY_UNREACHABLE(Kind.SPOOL, CopyCondition.UNREACHABLE) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle) {
      unreachable(failing, server, recoveryOracle);
    }
  },
  /** The archives have all diffs of the lost proxy. */
  PROXY_LOST(Kind.SPOOL, CopyCondition.HEALTHY) {
    @Override
    void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
        throws Exception {
      failing.lose(failing.server(server));
    }
  };

  final Kind kind;
  final CopyCondition condition;

  GroupFailure(Kind kind, CopyCondition condition) {
    this.kind = kind;
    this.condition = condition;
  }

  abstract void inject(FailingGroup failing, String server, RecoveryOracle recoveryOracle)
      throws Exception;

  VolumeCopy copy(String server) {
    return new VolumeCopy(kind, server);
  }

  /** For example "archive-unreachable". */
  String externalName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  private static void unreachable(
      FailingGroup failing, String server, RecoveryOracle recoveryOracle) {
    failing.server(server).kill();
    recoveryOracle.unreachable.add(server);
  }

  /** The archive is down while the volume is written; a proxy keeps the changes for it. */
  private static void missChanges(
      FailingGroup failing, String archive, RecoveryOracle recoveryOracle) throws Exception {
    failing.server(archive).kill();
    failing.writeAndCut();
    failing.awaitSent();
    failing.awaitDelivery(
        recoveryOracle.archivesIn(RecoveryOracle.PointsState.ALL).stream()
            .filter(other -> !other.equals(archive))
            .toList());
  }

  /**
   * Makes a cut and, if a proxy is reachable, waits until the complete archives have it. Otherwise,
   * the next failure could strand it at a proxy, and the oracle would still count them as complete.
   */
  private static void writeAndDeliver(FailingGroup failing, RecoveryOracle recoveryOracle)
      throws Exception {
    failing.writeAndCut();
    if (!recoveryOracle.isAnyProxyReachable()) return;
    failing.awaitSent();
    failing.awaitDelivery(recoveryOracle.archivesIn(RecoveryOracle.PointsState.ALL));
  }

  private static Directory own(FailingGroup failing) {
    return failing.group.storage.disk.directory("/state/volumes/vol0");
  }
}
