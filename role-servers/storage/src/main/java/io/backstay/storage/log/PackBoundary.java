package io.backstay.storage.log;

import java.time.Instant;

/** A position between two packs, and a time that separates the writes before and after it. */
record PackBoundary(long lsid, Instant time) {}
