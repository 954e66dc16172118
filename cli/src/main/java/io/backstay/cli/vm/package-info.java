/** The commands for virtual machines. */
package io.backstay.cli.vm;
