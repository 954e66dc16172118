package io.backstay.space;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.InodeCounts;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Does for inodes what {@link SpaceReserve} does for bytes. Inodes are reserved as empty files in
 * {@link #DIRECTORY}. If other programs use up all remaining inodes, these files are deleted one by
 * one, so that metadata can still be written and points can still be deleted.
 */
public final class InodeReserve {
  public static final String DIRECTORY = "reserved-inodes";

  private static final int FILES = 64;

  /** Inodes left free, so that servers sharing a disk do not grab inodes that another released. */
  private static final int LEFT_FREE = 8;

  private static final Logger LOG = LoggerFactory.getLogger(InodeReserve.class);

  private final Directory server;
  private final int wanted;
  private final CloseableLock lock = new CloseableLock();

  /** Number of reserve files, which are numbered from 0. */
  private final AtomicInteger held = new AtomicInteger();

  private InodeReserve(Directory server, int wanted) {
    this.server = server;
    this.wanted = wanted;
  }

  /** Reserves as many inodes as possible, if the file system has a fixed inode count. */
  static InodeReserve open(Directory server) throws IOException {
    InodeReserve reserve = new InodeReserve(server, server.inodes().isPresent() ? FILES : 0);
    if (reserve.wanted > 0 && server.exists(DIRECTORY))
      reserve.held.set(server.child(DIRECTORY).list().size());
    reserve.refill();
    return reserve;
  }

  /** Creates a file or directory, using a reserved inode if no other inode is free. */
  <T> T createWithReserve(SpaceReserve.RetryableWrite<T> creation) throws IOException {
    while (true) {
      try {
        return creation.run();
      } catch (NoSpaceException e) {
        if (!releaseOne()) throw e;
      }
    }
  }

  private boolean releaseOne() throws IOException {
    try (var _ = lock.acquire()) {
      if (held.get() == 0 || freeInodes() > 0) return false;
      if (held.get() == wanted)
        LOG.warn("{}: the disk has no free inodes; using reserved ones", server.description());
      server.child(DIRECTORY).delete(Integer.toString(held.decrementAndGet()));
      return true;
    }
  }

  void refill() {
    if (held.get() >= wanted) return;
    try (var _ = lock.acquire()) {
      for (; held.get() < wanted && freeInodes() > LEFT_FREE; held.incrementAndGet())
        server.child(DIRECTORY).openForAppend(Integer.toString(held.get())).close();
    } catch (IOException e) {
      LOG.debug("{}: could not reserve inodes: {}", server.description(), e.getMessage());
    }
  }

  private long freeInodes() throws IOException {
    return server.inodes().map(InodeCounts::free).orElse(Long.MAX_VALUE);
  }
}
