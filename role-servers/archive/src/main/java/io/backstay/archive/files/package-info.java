/** Sends the files inside a point, or the whole point, to operators and gateways (rule W12). */
package io.backstay.archive.files;
