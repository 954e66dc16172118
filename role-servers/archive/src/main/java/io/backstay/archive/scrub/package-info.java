/** Reads all data of an archive regularly, and keeps track of the damage. */
package io.backstay.archive.scrub;
