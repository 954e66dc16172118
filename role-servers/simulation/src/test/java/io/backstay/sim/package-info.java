/**
 * Simulates the whole group from one seed. The real servers run on virtual threads, one at a time,
 * in an order that the seed chooses ({@link io.backstay.sim.SeededScheduler}). Their disks and
 * network are fakes with faults that the seed chooses. A model knows all expected data ({@link
 * io.backstay.sim.Simulation}).
 *
 * <p>{@code ./backstay simulate --seeds N [--seed S]} runs {@link io.backstay.sim.Simulate}.
 */
package io.backstay.sim;
