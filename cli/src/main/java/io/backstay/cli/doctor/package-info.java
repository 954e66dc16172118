/** {@code backstay doctor}: reports the group's problems and the commands to fix them (rule P8). */
package io.backstay.cli.doctor;
