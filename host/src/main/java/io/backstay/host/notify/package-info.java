/** Sends notifications about findings (rule P16). */
package io.backstay.host.notify;
