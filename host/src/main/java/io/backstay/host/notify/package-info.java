/** Sends notifications about findings. */
package io.backstay.host.notify;
