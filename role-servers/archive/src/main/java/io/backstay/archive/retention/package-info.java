/** Removes points by policy, apply, merge or deletion. Locked and held points are kept. */
package io.backstay.archive.retention;
