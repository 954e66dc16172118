package io.backstay.policy;

import io.backstay.policy.ForEachPlan.ChildSpec;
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
 * Decides which volumes of a plan may start now. Each server has its own limit, so a slow server
 * delays only its own volumes. Runs from an earlier round count toward the limit; waiting runs do
 * not.
 */
public final class PerServerRunLimiter {
  public static final int CONCURRENCY_DEFAULT = 4;

  /**
   * If this many volumes are waiting for the same servers, no more runs are started for those
   * servers. Further runs would also wait, occupy the worker, and then all resume at once.
   */
  static final int WAITING_MAX = 16;

  /** The state of a run that has not ended. */
  public enum RunState {
    WORKING,
    WAITING
  }

  /** The runs that start together and count as one: one volume, or all disks of a VM. */
  public record RunGroup(List<ChildSpec> runs) {
    public List<String> volumes() {
      return runs.stream().map(ChildSpec::volume).toList();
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
    public List<ChildSpec> laggingBackups(Map<String, Instant> times) {
      Instant newest = times.values().stream().max(Comparator.naturalOrder()).orElse(Instant.MIN);
      return runs.stream()
          .filter(childSpec -> times.getOrDefault(childSpec.volume(), newest).isBefore(newest))
          .toList();
    }
  }

  private final int concurrency;
  private final Map<String, RunGroup> byVolume = new LinkedHashMap<>();
  private final Map<String, RunGroup> byRun = new HashMap<>();
  private final Set<RunGroup> queue = new LinkedHashSet<>();
  private final Set<RunGroup> started = new HashSet<>();
  private final Set<RunGroup> ended = new HashSet<>();
  private Map<String, RunState> open = Map.of();

  /**
   * @param concurrency limit for each server
   */
  public PerServerRunLimiter(ForEachPlan plan, int concurrency) {
    this.concurrency = concurrency;
    Map<String, List<ChildSpec>> together = new LinkedHashMap<>();
    for (ChildSpec childSpec : plan.runs()) {
      String key = childSpec.vm() == null ? childSpec.volume() : "vm " + childSpec.vm();
      together.computeIfAbsent(key, _ -> new ArrayList<>()).add(childSpec);
    }
    for (List<ChildSpec> runs : together.values()) {
      RunGroup group = new RunGroup(List.copyOf(runs));
      for (ChildSpec childSpec : runs) {
        byVolume.put(childSpec.volume(), group);
        byRun.put(childSpec.workflowId(), group);
      }
    }
  }

  /** Enqueues the given volumes, skipping any that are already queued or not in the plan. */
  public void enqueue(Collection<String> volumes) {
    volumes.stream().map(byVolume::get).filter(Objects::nonNull).forEach(queue::add);
  }

  public List<String> queued() {
    return queue.stream().flatMap(group -> group.volumes().stream()).toList();
  }

  public boolean hasQueued() {
    return !queue.isEmpty();
  }

  /** Empties the queue and returns its volumes. */
  public List<String> dropAll() {
    List<String> dropped = queued();
    queue.clear();
    return dropped;
  }

  /** Dequeues and returns the volumes with an open run, and all other disks of the same VMs. */
  public List<String> dropVolumesWithOpenRun() {
    List<String> dropped = new ArrayList<>();
    for (RunGroup group : active()) if (queue.remove(group)) dropped.addAll(group.volumes());
    return dropped;
  }

  /**
   * @param runs all open runs by workflow id, regardless of who started them
   * @return whether the runs have changed since the previous call
   */
  public boolean updateOpenRuns(Map<String, RunState> runs) {
    boolean differs = !open.equals(runs);
    open = Map.copyOf(runs);
    return differs;
  }

  /** Dequeues the turns that may start now. */
  public List<RunGroup> dequeueReady() {
    Map<List<String>, Integer> working = new HashMap<>();
    Map<List<String>, Integer> waiting = new HashMap<>();
    for (RunGroup group : active())
      if (isWaiting(group)) waiting.merge(group.servers(), 1, Integer::sum);
      else working.merge(group.busiestServer(), 1, Integer::sum);
    List<RunGroup> next = new ArrayList<>();
    for (Iterator<RunGroup> groups = queue.iterator(); groups.hasNext(); ) {
      RunGroup group = groups.next();
      if (working.getOrDefault(group.busiestServer(), 0) >= concurrency) continue;
      if (waiting.getOrDefault(group.servers(), 0) >= WAITING_MAX) continue;
      working.merge(group.busiestServer(), 1, Integer::sum);
      groups.remove();
      next.add(group);
    }
    started.addAll(next);
    return next;
  }

  public void onRunGroupEnded(RunGroup group) {
    started.remove(group);
    ended.add(group);
  }

  /** The list of open runs may be stale, so it is ignored for turns known to have finished. */
  private Set<RunGroup> active() {
    Set<RunGroup> active = new LinkedHashSet<>(started);
    open.keySet().stream()
        .sorted()
        .map(byRun::get)
        .filter(group -> group != null && !ended.contains(group))
        .forEach(active::add);
    return active;
  }

  private boolean isWaiting(RunGroup group) {
    List<RunState> states =
        group.runs().stream().map(childSpec -> open.get(childSpec.workflowId())).toList();
    return states.contains(RunState.WAITING) && !states.contains(RunState.WORKING);
  }
}
