/** Recoveries and their approval requests. */
package io.backstay.client.recovery;
