/**
 * The interfaces through which Backstay reaches the outside world: {@link
 * io.backstay.platform.BlockDevice}, {@link io.backstay.platform.Directory}, {@link
 * io.backstay.wire.Channel} and {@link io.backstay.platform.Env}. Each has a real implementation
 * and an in-memory one (package {@code io.backstay.fake}), and both pass the same tests. Code gets
 * them through constructors, so a simulator can run, kill, disconnect and replay that code from a
 * single seed.
 */
package io.backstay.platform;
