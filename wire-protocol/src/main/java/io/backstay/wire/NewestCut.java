package io.backstay.wire;

import io.backstay.model.Cut;
import java.util.Optional;

/**
 * @param cut empty if the server has no data from the sender's log
 */
public record NewestCut(Optional<Cut> cut) implements Reply.ComparisonReply {}
