/** The storage role: reads and serves the volumes of a host and sends their data to archives. */
package io.backstay.storage;
