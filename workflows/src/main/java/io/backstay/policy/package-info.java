/**
 * Decisions as pure functions: which archive, which point, which servers. An activity calls these
 * functions, and the result is recorded in the run's history, so a change to the logic cannot break
 * a run that has already started.
 */
package io.backstay.policy;
