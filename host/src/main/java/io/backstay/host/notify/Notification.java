package io.backstay.host.notify;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.status.Finding;
import io.backstay.diagnosis.Problem;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A notification, as it is sent (docs/reference/schemas/notification.json).
 *
 * @param event "found", "resolved", "report" or "test"
 * @param host the host that sent it
 * @param subject one line
 * @param text the whole message for people, which Slack and Mattermost display
 * @param severity the highest among the findings
 * @param finding the finding as {@code doctor} reports it
 * @param related ids of other findings with the same cause
 */
public record Notification(
    String event,
    String group,
    String host,
    Instant time,
    String subject,
    String text,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<NotifySettings.Severity> severity,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<Finding> finding,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> related) {

  static NotifySettings.Severity severityOf(Finding finding) {
    return finding.hasKind(Problem.Kind::isCritical)
        ? NotifySettings.Severity.CRITICAL
        : NotifySettings.Severity.WARNING;
  }
}
