/** Reads all data of an archive regularly, and keeps track of the damage (rules Q1 and Q2). */
package io.backstay.archive.scrub;
