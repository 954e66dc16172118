/** Starts, follows, approves and cancels runs. */
package io.backstay.client.run;
