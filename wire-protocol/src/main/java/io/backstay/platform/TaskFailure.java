package io.backstay.platform;

import java.time.Instant;

/**
 * A background task that keeps failing or hangs, or a thread that an exception has ended.
 *
 * @param task what it does; completes the sentence "could not ..."
 * @param since when the first of the consecutive failures occurred, or when the hung run began
 * @param reason the last error, for people
 */
public record TaskFailure(String task, Instant since, String reason) {}
