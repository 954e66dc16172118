package io.backstay.cli.command;

import picocli.CommandLine.Parameters;

/** A command for one volume, whose name is its first argument. */
public abstract class SingleVolumeCommand extends CliCommand {
  @Parameters(paramLabel = "NAME", description = "Name of the volume.")
  protected String volume;
}
