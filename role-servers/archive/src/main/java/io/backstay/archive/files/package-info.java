/** Sends the files inside a point, or the whole point, to operators and gateways. */
package io.backstay.archive.files;
