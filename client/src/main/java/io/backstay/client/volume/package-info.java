/** Volumes, and how they are served. */
package io.backstay.client.volume;
