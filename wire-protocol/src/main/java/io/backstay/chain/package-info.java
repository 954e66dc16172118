/**
 * Generations of a volume and the diffs between them, following walb's rules: which diffs lead from
 * a base image to each restorable point, which may be merged, and which are needed. All functions
 * are pure.
 */
package io.backstay.chain;
