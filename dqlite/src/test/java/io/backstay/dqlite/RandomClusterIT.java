package io.backstay.dqlite;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.dqlite.RecoverableState.Completeness;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Clusters that elect leaders, replicate, lose messages and nodes, and then lose files. If the tool
 * reports that all acknowledged entries are present, they really are (rule P21).
 */
class RandomClusterIT {
  private static final int HISTORIES = 150;
  @TempDir Path directory;

  /** One node: the term of each entry from index 1, and the last index in its snapshot. */
  private static final class Node {
    final List<Long> log = new ArrayList<>(List.of(1L));
    int snapshot;
    long term = 1;

    RaftPosition end() {
      return new RaftPosition(log.getLast(), log.size());
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  void aResultReportedAsCompleteIsComplete(long seed) throws IOException {
    Random random = new Random(seed);
    int complete = 0;
    for (int i = 0; i < HISTORIES; i++) {
      String history = "seed=%d history %d".formatted(seed, i);
      if (isComplete(random, directory.resolve("history" + i), history)) complete++;
    }
    assertThat(complete).as("seed=%d", seed).isBetween(HISTORIES / 10, HISTORIES * 9 / 10);
  }

  private static boolean isComplete(Random random, Path parent, String history) throws IOException {
    int count = random.nextBoolean() ? 3 : 5;
    List<Node> nodes = new ArrayList<>();
    for (int i = 0; i < count; i++) nodes.add(new Node());
    List<Long> acknowledged = run(random, nodes);

    List<NodeDirectoryCopy> copies = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      if (random.nextInt(4) == 0) continue;
      NodeDirectoryBuilder files = files(random, parent, i + 1, nodes.get(i), count);
      copies.add(files.read());
    }
    Optional<RecoverableState> newest = RecoverableState.assemble(copies);
    if (newest.isEmpty() || newest.get().completeness() != Completeness.ALL) return false;
    RecoverableState found = newest.get();
    assertThat(found.endPosition().index()).as(history).isGreaterThanOrEqualTo(acknowledged.size());
    for (DqliteLogEntry entry : found.entries())
      if (entry.index() <= acknowledged.size() && entry.index() > 1) {
        long term = acknowledged.get((int) entry.index() - 1);
        assertThat(entry.readData())
            .as(history)
            .isEqualTo(NodeDirectoryBuilder.data(entry.index(), term));
      }
    return true;
  }

  /**
   * Simulates Raft with lost messages. Returns the terms of all entries that a leader acknowledged.
   */
  private static List<Long> run(Random random, List<Node> nodes) {
    List<Long> acknowledged = new ArrayList<>(List.of(1L));
    int majority = nodes.size() / 2 + 1;
    for (int term = 2; term < 3 + random.nextInt(5); term++) {
      List<Node> voters = new ArrayList<>(nodes);
      Collections.shuffle(voters, random);
      voters = voters.subList(0, majority);
      Node leader = voters.stream().max((a, b) -> a.end().compareTo(b.end())).orElseThrow();
      for (Node voter : voters) voter.term = term;
      for (int write = random.nextInt(6); write >= 0; write--) {
        leader.log.add((long) term);
        int stored = 1;
        for (Node node : nodes) {
          if (node == leader || node.term > term || random.nextInt(3) == 0) continue;
          node.term = term;
          int common = Math.min(node.log.size(), leader.log.size());
          if (!node.log.equals(leader.log.subList(0, common))) node.log.clear();
          node.log.addAll(leader.log.subList(node.log.size(), leader.log.size()));
          stored++;
        }
        if (stored >= majority) acknowledged = new ArrayList<>(leader.log);
      }
    }
    for (Node node : nodes) {
      int common = 0;
      while (common < Math.min(acknowledged.size(), node.log.size())
          && acknowledged.get(common).equals(node.log.get(common))) common++;
      if (random.nextBoolean()) node.snapshot = random.nextInt(common + 1);
    }
    return acknowledged;
  }

  /** The node's files. Some are damaged in a way that the node itself can detect. */
  private static NodeDirectoryBuilder files(
      Random random, Path parent, int id, Node node, int count) {
    NodeDirectoryBuilder files = new NodeDirectoryBuilder(parent, id).of(count).term(node.term);
    long[] terms = node.log.stream().mapToLong(Long::longValue).toArray();
    if (node.snapshot > 0) files.snapshot(terms[node.snapshot - 1], node.snapshot);
    int first = node.snapshot == 0 ? 0 : random.nextInt(node.snapshot + 1);
    while (first < terms.length) {
      int end = Math.min(terms.length, first + 1 + random.nextInt(5));
      long[] part = Arrays.copyOfRange(terms, first, end);
      String name = "%016d-%016d".formatted(first + 1, end);
      files.closedSegment(first + 1, part);
      int size = files.bytes(name).length;
      switch (random.nextInt(12)) {
        case 0 -> files.truncate(name, 8 + random.nextInt(size - 8));
        case 1 -> files.flip(name, 8 + random.nextInt(size - 8));
        case 2 -> {
          if (end < terms.length) files.delete(name);
        }
        default -> {}
      }
      first = end;
    }
    return files;
  }
}
