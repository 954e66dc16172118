package io.backstay.client.console;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;

/**
 * Makes links into Temporal's web UI that contain no secret. They lead to the page in
 * deployment/temporal/link.go.
 *
 * @param origin such as "http://127.0.0.1:8233"
 */
public record TemporalLinks(String origin, String namespace) {
  String runUrl(String workflowId, String runId) {
    return "%s/open#namespace=%s&workflow=%s&run=%s"
        .formatted(origin, encode(namespace), encode(workflowId), encode(runId));
  }

  private static String encode(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8);
  }
}
