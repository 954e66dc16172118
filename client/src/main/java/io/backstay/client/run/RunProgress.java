package io.backstay.client.run;

import io.backstay.client.connection.RunWaitReason;
import java.util.Optional;

/**
 * The progress of a run.
 *
 * @param step description such as "sending vol0 to a0"
 * @param bytesTotal 0 if unknown
 * @param waiting stalled activities, with the reason
 */
public record RunProgress(
    String workflowId,
    String step,
    long bytesDone,
    long bytesTotal,
    Optional<RunWaitReason> waiting) {}
