package io.backstay.host.notify;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.status.Finding;
import io.backstay.diagnosis.Problem;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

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
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<NotifyOptions.Severity> severity,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<Finding> finding,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> related) {

  static NotifyOptions.Severity severityOf(Finding finding) {
    return Stream.of(Problem.Kind.values())
            .anyMatch(kind -> kind.isCritical() && kind.externalName().equals(finding.kind()))
        ? NotifyOptions.Severity.CRITICAL
        : NotifyOptions.Severity.WARNING;
  }
}
