/**
 * A group as a YAML file. {@code GroupSpecReader} reads the file, {@code GroupStateCollector}
 * describes the running group in the same terms, {@code ConfigPlanner} compares the two, and {@code
 * ConfigApplier} makes the changes.
 */
package io.backstay.host.config;
