/**
 * The worker process, which runs the workflows, and {@link io.backstay.worker.TemporalRunClient},
 * which the command line uses to start and follow them.
 */
package io.backstay.worker;
