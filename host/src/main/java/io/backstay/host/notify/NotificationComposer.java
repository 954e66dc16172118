package io.backstay.host.notify;

import io.backstay.client.status.Finding;
import io.backstay.diagnosis.Problem;
import io.backstay.model.Names;
import io.backstay.platform.Env;
import io.backstay.platform.TaskFailure;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Writes the notifications of one host. */
public final class NotificationComposer {
  private static final int FINDINGS_MAX = 5;
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm xxx").withZone(ZoneId.systemDefault());

  private final String group;
  private final String host;
  private final Env env;

  public NotificationComposer(String group, String host, Env env) {
    this.group = group;
    this.host = host;
    this.env = env;
  }

  Notification found(List<Finding> findings) {
    List<String> paragraphs =
        new ArrayList<>(
            findings.stream()
                .limit(FINDINGS_MAX)
                .map(finding ->
                    (findings.size() == 1 ? "" : title(finding) + "\n") + describe(finding))
                .toList());
    if (findings.size() > FINDINGS_MAX)
      paragraphs.add("To see all %d findings, run: backstay doctor".formatted(findings.size()));
    return compose(
        "found",
        severity(findings).orElseThrow().name() + ": " + title(findings),
        String.join("\n\n", paragraphs),
        findings);
  }

  Notification resolved(List<Finding> findings) {
    return compose(
        "resolved",
        "resolved: " + title(findings),
        "No longer found: "
            + Names.formatFirstFew(findings.stream().map(NotificationComposer::title).toList()),
        findings);
  }

  Notification deliveryRestored(TaskFailure failure) {
    return compose(
        "resolved",
        "resolved: notifications work again",
        "Delivery had been failing since %s, so you may have missed messages.\nCause: %s"
            .formatted(TIME.format(failure.since()), failure.reason()),
        List.of());
  }

  Notification report(DailyReport report) {
    return compose("report", "daily report: " + report.summary(), report.text(), List.of());
  }

  public Notification test() {
    return compose(
        "test", "test notification", "Notifications reach you. There is nothing to do.", List.of());
  }

  private Notification compose(String event, String title, String body, List<Finding> findings) {
    String subject = "[Backstay %s] %s".formatted(host, title);
    String text =
        "%s\n\n%s\n\nSent by host %s of group %s at %s."
            .formatted(subject, body, host, group, TIME.format(env.now()));
    return new Notification(
        event,
        group,
        host,
        env.now(),
        subject,
        text,
        severity(findings),
        findings.stream().findFirst(),
        findings.stream().skip(1).map(Finding::id).toList());
  }

  private static String describe(Finding finding) {
    List<String> lines = new ArrayList<>();
    lines.add("Cause: " + String.join("\n       ", finding.evidence()));
    // A server may have failed at any time after its last response.
    String label = finding.hasKind(Problem.Kind::isUnreachable) ? "Last seen: " : "Since: ";
    finding.since().ifPresent(since -> lines.add(label + TIME.format(since)));
    // A message may be read hours later, so it never suggests a command that loses data.
    if (finding.needsApproval() || finding.loses().isPresent())
      lines.add("Next:  the repair may lose data; see what 'backstay doctor' proposes");
    else {
      finding
          .first()
          .filter(_ -> finding.next().isPresent())
          .ifPresent(first -> lines.add("First: " + first));
      lines.add("Next:  " + finding.next().or(finding::first).orElse("backstay doctor"));
    }
    return String.join("\n", lines);
  }

  private static Optional<NotifySettings.Severity> severity(List<Finding> findings) {
    return findings.stream().map(Notification::severityOf).max(Comparator.naturalOrder());
  }

  private static String title(List<Finding> findings) {
    return title(findings.getFirst())
        + (findings.size() == 1 ? "" : " and %d more".formatted(findings.size() - 1));
  }

  /** Such as "archive unreachable (a0)". */
  private static String title(Finding finding) {
    return finding.kind().replace('-', ' ')
        + finding.volume().or(finding::server).map(" (%s)"::formatted).orElse("");
  }
}
