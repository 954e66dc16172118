package io.backstay.policy;

import io.backstay.policy.ForEachPlan.Each;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Decides which volumes of a plan may start now (rule G7). Each server has its own limit, so a slow
 * server delays only its own volumes. Runs from an earlier round count toward the limit; waiting
 * runs do not.
 */
public final class Turns {
  public static final int AT_ONCE_DEFAULT = 4;

  /**
   * If this many volumes are waiting for the same servers, no more runs are started for those
   * servers. Further runs would also wait, occupy the worker, and then all resume at once.
   */
  static final int WAITING_MAX = 16;

  /** The state of a run that has not ended. */
  public enum State {
    WORKING,
    WAITING
  }

  /** The runs that start together and count as one: one volume, or all disks of a VM (rule V1). */
  public record Turn(List<Each> runs) {
    public List<String> volumes() {
      return runs.stream().map(Each::volume).toList();
    }

    private List<String> servers() {
      return runs.getFirst().servers();
    }

    private List<String> busiestServer() {
      return servers().stream().limit(1).toList();
    }

    /**
     * The backups whose new point is older than that of another disk of the same VM. This happens
     * if the VM or the storage server stops between two backups.
     *
     * @param times times of the new points, by volume
     */
    public List<Each> behind(Map<String, Instant> times) {
      Instant newest = times.values().stream().max(Comparator.naturalOrder()).orElse(Instant.MIN);
      return runs.stream()
          .filter(each -> times.getOrDefault(each.volume(), newest).isBefore(newest))
          .toList();
    }
  }

  private final int atOnce;
  private final Map<String, Turn> byVolume = new LinkedHashMap<>();
  private final Map<String, Turn> byRun = new HashMap<>();
  private final Set<Turn> queue = new LinkedHashSet<>();
  private final Set<Turn> started = new HashSet<>();
  private final Set<Turn> ended = new HashSet<>();
  private Map<String, State> open = Map.of();

  /**
   * @param atOnce limit for each server
   */
  public Turns(ForEachPlan plan, int atOnce) {
    this.atOnce = atOnce;
    Map<String, List<Each>> together = new LinkedHashMap<>();
    for (Each each : plan.runs()) {
      String key = each.machine() == null ? each.volume() : "vm " + each.machine();
      together.computeIfAbsent(key, _ -> new ArrayList<>()).add(each);
    }
    for (List<Each> runs : together.values()) {
      Turn turn = new Turn(List.copyOf(runs));
      for (Each each : runs) {
        byVolume.put(each.volume(), turn);
        byRun.put(each.workflowId(), turn);
      }
    }
  }

  /** Enqueues the given volumes, skipping any that are already queued or not in the plan. */
  public void enqueue(Collection<String> volumes) {
    volumes.stream().map(byVolume::get).filter(Objects::nonNull).forEach(queue::add);
  }

  public List<String> queued() {
    return queue.stream().flatMap(turn -> turn.volumes().stream()).toList();
  }

  public boolean hasQueue() {
    return !queue.isEmpty();
  }

  /** Empties the queue and returns its volumes. */
  public List<String> dropAll() {
    List<String> dropped = queued();
    queue.clear();
    return dropped;
  }

  /** Dequeues and returns the volumes with an open run, and all other disks of the same VMs. */
  public List<String> dropBusy() {
    List<String> dropped = new ArrayList<>();
    for (Turn turn : active()) if (queue.remove(turn)) dropped.addAll(turn.volumes());
    return dropped;
  }

  /**
   * @param runs all open runs by workflow id, regardless of who started them
   * @return whether the runs have changed since the previous call
   */
  public boolean saw(Map<String, State> runs) {
    boolean differs = !open.equals(runs);
    open = Map.copyOf(runs);
    return differs;
  }

  /** Dequeues the turns that may start now. */
  public List<Turn> start() {
    Map<List<String>, Integer> working = new HashMap<>();
    Map<List<String>, Integer> waiting = new HashMap<>();
    for (Turn turn : active())
      if (isWaiting(turn)) waiting.merge(turn.servers(), 1, Integer::sum);
      else working.merge(turn.busiestServer(), 1, Integer::sum);
    List<Turn> next = new ArrayList<>();
    for (Iterator<Turn> turns = queue.iterator(); turns.hasNext(); ) {
      Turn turn = turns.next();
      if (working.getOrDefault(turn.busiestServer(), 0) >= atOnce) continue;
      if (waiting.getOrDefault(turn.servers(), 0) >= WAITING_MAX) continue;
      working.merge(turn.busiestServer(), 1, Integer::sum);
      turns.remove();
      next.add(turn);
    }
    started.addAll(next);
    return next;
  }

  public void ended(Turn turn) {
    started.remove(turn);
    ended.add(turn);
  }

  /** The list of open runs may be stale, so it is ignored for turns known to have finished. */
  private Set<Turn> active() {
    Set<Turn> active = new LinkedHashSet<>(started);
    open.keySet().stream()
        .sorted()
        .map(byRun::get)
        .filter(turn -> turn != null && !ended.contains(turn))
        .forEach(active::add);
    return active;
  }

  private boolean isWaiting(Turn turn) {
    List<State> states = turn.runs().stream().map(each -> open.get(each.workflowId())).toList();
    return states.contains(State.WAITING) && !states.contains(State.WORKING);
  }
}
