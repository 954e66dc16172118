/**
 * Decisions as pure functions: which archive, which point, which servers. An activity calls these
 * functions, and the result is recorded with the policy version, so a change to the logic cannot
 * break a run that has already started (rule F1).
 */
package io.backstay.policy;
