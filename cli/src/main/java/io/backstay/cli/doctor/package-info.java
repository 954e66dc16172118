/** {@code backstay doctor}: reports the group's problems and the commands to fix them. */
package io.backstay.cli.doctor;
