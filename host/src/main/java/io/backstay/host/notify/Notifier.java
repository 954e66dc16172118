package io.backstay.host.notify;

import io.backstay.client.settings.Settings;
import io.backstay.client.status.DoctorReport;
import io.backstay.client.status.Finding;
import io.backstay.diagnosis.Problem;
import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import io.backstay.platform.TaskFailure;
import java.io.IOException;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Tells each target when a finding appears and when it is resolved, and sends the heartbeats and
 * daily reports. A message is recorded only after its target has accepted it, so it may arrive
 * twice, and a failed one is retried in the next round.
 */
public final class Notifier {
  /** Long enough to ignore a server that is just restarting. */
  private static final Duration RECHECK_DELAY = Duration.ofSeconds(15);

  private final NotifyStore store;
  private final NotificationComposer composer;
  private final Env env;
  private final Source<DoctorReport> findings;
  private final Source<DailyReport> reports;

  public Notifier(
      NotifyStore store,
      NotificationComposer composer,
      Env env,
      Source<DoctorReport> findings,
      Source<DailyReport> reports) {
    this.store = store;
    this.composer = composer;
    this.env = env;
    this.findings = findings;
    this.reports = reports;
  }

  /** Queries the servers. */
  public interface Source<T> {
    T fetch() throws BackstayException, IOException, InterruptedException;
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
   * Returns the error of each target that failed, by name. Such a target does not keep the others
   * from being notified.
   */
  public Map<String, String> runRound(FindingScope scope)
      throws BackstayException, IOException, InterruptedException {
    List<Delivery> deliveries =
        store.targets().entrySet().stream()
            .map(target -> new Delivery(target.getKey(), target.getValue(), scope))
            .filter(Delivery::isNeeded)
            .sorted(
                Comparator.comparing(
                    delivery -> store.failure(delivery.name).isPresent())) // Timeouts come last.
            .toList();
    if (deliveries.isEmpty()) return Map.of();
    DoctorReport first = findings.fetch();
    DoctorReport second = first;
    if (deliveries.stream().anyMatch(delivery -> delivery.hasNews(first))) {
      env.sleep(RECHECK_DELAY);
      second = findings.fetch();
    }
    Map<String, String> errors = new TreeMap<>();
    for (Delivery delivery : deliveries)
      try {
        delivery.run(first, second);
      } catch (IOException | BackstayException e) {
        errors.put(delivery.name, String.valueOf(e.getMessage()));
      }
    return errors;
  }

  /** Sends one target the messages that are due. */
  private final class Delivery {
    private final String name;
    private final NotifyTarget target;
    private final FindingScope scope;
    private final NotifyStore.Sent sent;
    private Optional<IOException> recordingError = Optional.empty();

    Delivery(String name, NotifyTarget target, FindingScope scope) {
      this.name = name;
      this.target = target;
      this.scope = scope;
      this.sent = store.sent(name);
    }

    boolean isNeeded() {
      return scope == FindingScope.ALL
          || !sent.findings().isEmpty()
          || store.failure(name).isPresent();
    }

    boolean hasNews(DoctorReport report) {
      return !target.isHeartbeat() && !relevant(report).keySet().equals(sent.findings().keySet());
    }

    void run(DoctorReport first, DoctorReport second)
        throws BackstayException, IOException, InterruptedException {
      if (target.isHeartbeat()) {
        if (scope == FindingScope.ONLY_NOTIFIED) store.clearFailure(name);
        else if (relevant(second).isEmpty()) send(composer.test());
        return;
      }
      Optional<TaskFailure> failure = store.failure(name);

      sendChanges(relevant(first), relevant(second), second);
      if (recordingError.isPresent()) throw recordingError.get();
      if (scope == FindingScope.ALL) sendReportIfDue();
      if (failure.isPresent()) send(composer.deliveryRestored(failure.get()));
    }

    /** A target's own failure is left out, because it has ended once a message gets through. */
    private Map<String, Finding> relevant(DoctorReport report) {
      Map<String, Finding> relevant = new LinkedHashMap<>();
      for (Finding finding : report.findings()) {
        boolean isOwnFailure =
            finding.hasKind(Problem.Kind.NOTIFY_FAILING::equals)
                && (finding.server().equals(Optional.of(name))
                    // Two failing heartbeats would otherwise wait for each other.
                    || target.isHeartbeat() && store.failure(name).isPresent());
        if (target.wants(finding) && !isOwnFailure) relevant.put(finding.id(), finding);
      }
      if (scope == FindingScope.ONLY_NOTIFIED)
        relevant.keySet().retainAll(sent.findings().keySet());
      return relevant;
    }

    private void sendChanges(
        Map<String, Finding> first, Map<String, Finding> second, DoctorReport report)
        throws IOException, InterruptedException {
      Map<String, Finding> notified = sent.findings();
      for (List<Finding> alike :
          byCause(
              second.values(),
              finding -> !notified.containsKey(finding.id()) && first.containsKey(finding.id()))) {
        send(composer.found(alike));
        for (Finding finding : alike) notified.put(finding.id(), finding);
        recordSent();
      }
      Predicate<Finding> isResolved =
          finding ->
              !first.containsKey(finding.id())
                  && !second.containsKey(finding.id())
                  && !mayBeHidden(finding, report);
      for (List<Finding> alike : byCause(notified.values(), isResolved)) {
        send(composer.resolved(alike));
        for (Finding finding : alike) notified.remove(finding.id());
        recordSent();
      }
    }

    /** A full disk must not hold back the remaining findings, one of which is about that disk. */
    private void recordSent() {
      try {
        store.recordSent(name, sent);
      } catch (IOException e) {
        recordingError = Optional.of(e);
      }
    }

    private void sendReportIfDue() throws BackstayException, IOException, InterruptedException {
      Optional<LocalTime> time = Settings.optional(target.options().report()).map(LocalTime::parse);
      if (time.isEmpty()) return;
      // The last day on which that time has passed. A new target thus gets a report at once.
      var day =
          Optional.of(
              LocalDateTime.ofInstant(env.now(), ZoneId.systemDefault())
                  .minusSeconds(time.get().toSecondOfDay())
                  .toLocalDate());
      if (day.equals(sent.lastReport())) return;
      send(composer.report(reports.fetch()));
      store.recordSent(name, new NotifyStore.Sent(sent.findings(), day));
    }

    private void send(Notification notification) throws IOException, InterruptedException {
      try {
        store.deliver(name, target, notification, env);
      } catch (MailSender.PartialDeliveryException e) {
        // It counts as sent. The store has recorded the error, which becomes a finding.
      }
    }
  }

  /**
   * While a server is unreachable, its other findings and those of volumes can vanish although the
   * problems remain.
   */
  private static boolean mayBeHidden(Finding finding, DoctorReport report) {
    boolean isAboutReachability =
        finding.hasKind(Problem.Kind::isUnreachable) && finding.volume().isEmpty();
    return !report.unknown().isEmpty()
        && (!isAboutReachability
            || report.findings().stream()
                .anyMatch(other -> other.server().equals(finding.server())));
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
}
