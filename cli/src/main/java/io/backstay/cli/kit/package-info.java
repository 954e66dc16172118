/** Commands for the recovery kit. */
package io.backstay.cli.kit;
