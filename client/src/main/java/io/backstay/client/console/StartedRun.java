package io.backstay.client.console;

import java.util.Optional;

/**
 * A run that was started with a token.
 *
 * @param summary description such as "hash backup of vol0"
 * @param target the file that a restore creates, as HOST:/path
 */
public record StartedRun(
    String workflowId, String runId, String summary, Optional<String> target) {}
