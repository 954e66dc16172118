package io.backstay.host.notify;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.status.Finding;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A notification, as it is sent (docs/reference/schemas/notification.json).
 *
 * @param event "found", "over" or "test"
 * @param text human-readable; chat programs display this field when they receive the webhook
 * @param finding the finding as {@code doctor} reports it; absent for a test
 * @param related ids of other findings with the same cause
 */
public record Notification(
    String event,
    String group,
    Instant time,
    String text,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<Finding> finding,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> related) {

  static Notification ofNewFinding(String group, Instant now, List<Finding> alike) {
    Finding finding = alike.getFirst();
    return new Notification(
        "found",
        group,
        now,
        "Backstay %s: %s. %s"
            .formatted(
                about(alike),
                String.join("; ", finding.evidence()),
                finding
                    .next()
                    .filter(_ -> !finding.needsApproval() && finding.loses().isEmpty())
                    .map("Next: "::concat)
                    .orElse("See: backstay doctor")),
        Optional.of(finding),
        related(alike));
  }

  static Notification ofResolved(String group, Instant now, List<Finding> alike) {
    return new Notification(
        "over",
        group,
        now,
        "Backstay %s: resolved".formatted(about(alike)),
        Optional.of(alike.getFirst()),
        related(alike));
  }

  public static Notification ofTest(String group, Instant now) {
    return new Notification(
        "test", group, now, "Backstay: this is a test notification", Optional.empty(), List.of());
  }

  private static List<String> related(List<Finding> alike) {
    return alike.stream().skip(1).map(Finding::id).toList();
  }

  private static String about(List<Finding> alike) {
    Finding first = alike.getFirst();
    String more = alike.size() == 1 ? "" : " (and %d related)".formatted(alike.size() - 1);
    return "%s %s%s"
        .formatted(first.volume().or(first::server).orElse("group"), first.kind(), more);
  }
}
