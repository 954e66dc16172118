package io.backstay.activity;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;

/**
 * The payload of the {@code progress} signal, which updates a run on its current step. The run
 * shows it in the web UI.
 *
 * @param scheduled when the activity was scheduled; identifies late updates from an earlier step
 * @param number increases with each update, because updates may arrive out of order
 * @param progress "64.0 MiB of 256.0 MiB at 02:13:07Z"; null if the step does not count bytes
 * @param waiting "since 2026-11-21T02:13:07Z: a0 cannot be reached"; null while the step makes
 *     progress
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record ProgressUpdate(Instant scheduled, int number, String progress, String waiting) {}
