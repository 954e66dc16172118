package io.backstay.host.notify;

import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.client.status.DoctorReport;
import io.backstay.client.status.Finding;
import io.backstay.device.AtomicFiles;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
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
 * is retried in the next round.
 */
public final class Notifier {
  /** Long enough to ignore a server that is just restarting. */
  private static final Duration RECHECK_DELAY = Duration.ofSeconds(15);

  private final GroupLayout layout;
  private final String group;
  private final NotifySettings settings;
  private final Env env;
  private final FindingSource source;

  public Notifier(
      GroupLayout layout, String group, NotifySettings settings, Env env, FindingSource source) {
    this.layout = layout;
    this.group = group;
    this.settings = settings;
    this.env = env;
    this.source = source;
  }

  /** Asks all servers for the current findings. */
  public interface FindingSource {
    DoctorReport fetch() throws IOException, InterruptedException, BackstayException;
  }

  /** Which findings this host reports. */
  public enum FindingScope {
    ALL,
    /**
     * Another host reports new findings. This one only reports the end of those that it has sent.
     */
    ONLY_NOTIFIED
  }

  /**
   * @return number of notifications sent
   */
  public int notifyOfChangedFindings(FindingScope scope)
      throws IOException, InterruptedException, BackstayException {
    Map<String, Finding> notified = read();
    if (scope == FindingScope.ONLY_NOTIFIED && notified.isEmpty()) return 0;
    Map<String, Finding> first = byId(source.fetch());
    if (scope == FindingScope.ONLY_NOTIFIED) first.keySet().retainAll(notified.keySet());
    if (first.keySet().equals(notified.keySet())) return 0;
    env.sleep(RECHECK_DELAY);
    DoctorReport report = source.fetch();
    Map<String, Finding> second = byId(report);
    int sent = 0;
    for (List<Finding> alike :
        byCause(
            second.values(),
            finding -> !notified.containsKey(finding.id()) && first.containsKey(finding.id()))) {
      settings.sendNotification(Notification.ofNewFinding(group, env.now(), alike));
      for (Finding finding : alike) notified.put(finding.id(), finding);
      write(notified);
      sent++;
    }
    // While a server is unreachable, a volume's finding can vanish even though the problem remains.
    Predicate<Finding> isResolved =
        finding ->
            !first.containsKey(finding.id())
                && !second.containsKey(finding.id())
                && (finding.volume().isEmpty() || report.unknown().isEmpty());
    for (List<Finding> alike : byCause(notified.values(), isResolved)) {
      settings.sendNotification(Notification.ofResolved(group, env.now(), alike));
      for (Finding finding : alike) notified.remove(finding.id());
      write(notified);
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
                finding -> finding.server().orElse(finding.kind()),
                LinkedHashMap::new,
                Collectors.toList()))
        .values();
  }

  private static Map<String, Finding> byId(DoctorReport diagnosis) {
    Map<String, Finding> findings = new LinkedHashMap<>();
    for (Finding finding : diagnosis.findings()) findings.put(finding.id(), finding);
    return findings;
  }

  private Map<String, Finding> read() throws IOException {
    return Files.exists(layout.notifiedFindingsFile())
        ? Cbor.jsonMapper()
            .readValue(
                Files.readAllBytes(layout.notifiedFindingsFile()),
                new TypeReference<LinkedHashMap<String, Finding>>() {})
        : new LinkedHashMap<>();
  }

  private void write(Map<String, Finding> notified) throws IOException {
    AtomicFiles.replace(
        layout.notifiedFindingsFile(), Cbor.jsonMapper().writeValueAsBytes(notified));
  }
}
