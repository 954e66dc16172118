/**
 * The interfaces through which Backstay reaches the outside world: {@link
 * io.backstay.seam.BlockDevice}, {@link io.backstay.seam.Directory}, {@link
 * io.backstay.wire.Channel} and {@link io.backstay.seam.Env}. Each has a real implementation and an
 * in-memory one (package {@code io.backstay.twin}), and both pass the same tests. Code gets them
 * through constructors, so a simulator can run, kill, disconnect and replay that code from a single
 * seed.
 */
package io.backstay.seam;
