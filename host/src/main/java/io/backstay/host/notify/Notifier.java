package io.backstay.host.notify;

import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.client.status.DoctorReport;
import io.backstay.client.status.Finding;
import io.backstay.device.SmallFile;
import io.backstay.host.group.Layout;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Sends one notification when a finding appears, and one when it is resolved. A failed notification
 * is retried in the next round (rule P16).
 */
public record Notifier(Layout layout, String group, NotifySettings settings, Time time, Look look) {
  /** Long enough to ignore a server that is just restarting. */
  private static final Duration LOOK_AGAIN_AFTER = Duration.ofSeconds(15);

  /** Asks all servers for the current findings. */
  public interface Look {
    DoctorReport now() throws IOException, InterruptedException, RefusedException;
  }

  /** Which findings this host reports. */
  public enum Scope {
    ALL,
    /**
     * Another host reports new findings. This one only reports the end of those that it has sent.
     */
    ONLY_TOLD
  }

  /**
   * @return number of notifications sent
   */
  public int run(Scope scope) throws IOException, InterruptedException, RefusedException {
    Map<String, Finding> told = read();
    if (scope == Scope.ONLY_TOLD && told.isEmpty()) return 0;
    Map<String, Finding> first = byId(look.now());
    if (scope == Scope.ONLY_TOLD) first.keySet().retainAll(told.keySet());
    if (first.keySet().equals(told.keySet())) return 0;
    time.sleep(LOOK_AGAIN_AFTER);
    DoctorReport report = look.now();
    Map<String, Finding> second = byId(report);
    int sent = 0;
    for (List<Finding> alike :
        byCause(
            second.values(), one -> !told.containsKey(one.id()) && first.containsKey(one.id()))) {
      settings.send(Notification.found(group, time.now(), alike));
      for (Finding finding : alike) told.put(finding.id(), finding);
      write(told);
      sent++;
    }
    // While a server is unreachable, a volume's finding can vanish even though the problem remains.
    Predicate<Finding> isOver =
        one ->
            !first.containsKey(one.id())
                && !second.containsKey(one.id())
                && (one.volume().isEmpty() || report.unknown().isEmpty());
    for (List<Finding> alike : byCause(told.values(), isOver)) {
      settings.send(Notification.over(group, time.now(), alike));
      for (Finding finding : alike) told.remove(finding.id());
      write(told);
      sent++;
    }
    return sent;
  }

  /** Findings are sent grouped by server, or by kind if they have no server. */
  private static Collection<List<Finding>> byCause(
      Collection<Finding> all, Predicate<Finding> wanted) {
    return all.stream()
        .filter(wanted)
        .collect(
            Collectors.groupingBy(
                one -> one.server().orElse(one.kind()), LinkedHashMap::new, Collectors.toList()))
        .values();
  }

  private static Map<String, Finding> byId(DoctorReport diagnosis) {
    Map<String, Finding> findings = new LinkedHashMap<>();
    for (Finding finding : diagnosis.findings()) findings.put(finding.id(), finding);
    return findings;
  }

  private Map<String, Finding> read() throws IOException {
    return Files.exists(layout.told())
        ? Cbor.json()
            .readValue(
                Files.readAllBytes(layout.told()),
                new TypeReference<LinkedHashMap<String, Finding>>() {})
        : new LinkedHashMap<>();
  }

  private void write(Map<String, Finding> told) throws IOException {
    SmallFile.replace(layout.told(), Cbor.json().writeValueAsBytes(told));
  }
}
