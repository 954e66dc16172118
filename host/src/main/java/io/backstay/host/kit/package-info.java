/** Keys and configuration of a group in one encrypted file. */
package io.backstay.host.kit;
