/** The commands for the disks and the files of an archive's pool. */
package io.backstay.cli.pool;
