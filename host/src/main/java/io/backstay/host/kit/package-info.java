/** Keys and configuration of a group in one encrypted file (rule P15). */
package io.backstay.host.kit;
