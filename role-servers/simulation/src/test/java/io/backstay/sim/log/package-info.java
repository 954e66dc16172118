/**
 * Simulates one logged volume from one seed: clients that write and flush, requests for cuts,
 * sessions and a larger size, an archive that follows the log, devices that fail for a while, and
 * crashes of the process or the host at each step.
 *
 * <p>These conditions must always hold. The volume's data agrees with {@link
 * io.backstay.sim.log.VolumeHistory} (invariants 1 and 2 of the design). Its cuts and sessions
 * agree with {@link io.backstay.sim.log.CutsModel} (invariant 6). If {@link
 * io.backstay.sim.log.LogReplayModel} applies the log to the image at a session's first cut, the
 * result is exactly the image at the later cut.
 */
package io.backstay.sim.log;
