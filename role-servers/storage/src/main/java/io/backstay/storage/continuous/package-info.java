/**
 * Continuous backup of virtual machines. A {@link io.backstay.storage.continuous.CaptureLoop} takes
 * the changes from the hypervisor, stores them in a spool, and sends them to the archives.
 */
package io.backstay.storage.continuous;
