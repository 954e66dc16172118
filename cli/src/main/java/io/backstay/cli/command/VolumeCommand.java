package io.backstay.cli.command;

import picocli.CommandLine.Parameters;

/** A command for one volume, whose name is its first argument. */
public abstract class VolumeCommand extends ShellCommand {
  @Parameters(paramLabel = "NAME", description = "Name of the volume.")
  protected String volume;
}
