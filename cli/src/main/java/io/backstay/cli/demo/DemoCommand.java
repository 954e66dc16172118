package io.backstay.cli.demo;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.CommandRunner;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code demo}: shows the main features on this host. */
@Command(
    name = "demo",
    description =
        "Show what Backstay does, in a temporary group. First, the demo deletes files from a"
            + " continuously backed-up volume and restores the second before. Then it kills a"
            + " server during a backup, which resumes. Finally, it destroys an archive and recovers"
            + " it. Every restore is compared byte for byte. The demo does not need root.",
    footer = {
      "  backstay demo",
      "  backstay demo --no-cleanup --dir /srv/demo",
      "  backstay demo --image debian.img"
    })
public final class DemoCommand implements Callable<Integer> {
  /** Two local images, the logged volume, two volumes on each of two archives, and a restore. */
  private static final int COPIES = 8;

  private final CliContext cliContext;
  private final CommandRunner commands;

  @Option(
      names = "--no-cleanup",
      description =
          "Leave the group running so that you can try more commands. Builds the Temporal server if necessary.")
  private boolean keep;

  @Option(
      names = "--image",
      paramLabel = "FILE",
      description =
          "Run on a copy of this raw disk image, which is only read. Needs free space for eight"
              + " times the data in the image.")
  private Optional<Path> image = Optional.empty();

  public DemoCommand(CliContext cliContext, CommandRunner commands) {
    this.cliContext = cliContext;
    this.commands = commands;
  }

  @Override
  public Integer call() throws Exception {
    DemoPrinter demoPrinter = new DemoPrinter(cliContext);
    Optional<Path> wanted = cliContext.directoryOption();
    Optional<SparseImageReader> source = source();
    long dataBytes =
        source.isPresent()
            ? (long) source.get().dataOffsets().size() * SparseImageReader.CHUNK_BYTES
            : 0;
    DemoDirectory place =
        DemoDirectory.prepare(cliContext, wanted, keep, COPIES * dataBytes, demoPrinter::printStep);
    Demo.Result result;
    try (place) {
      result = new Demo(cliContext, commands, place, demoPrinter).run(source);
    }
    demoPrinter.printSummary(result, place.layout());
    cliContext.output().printObject(result, () -> "");
    return 0;
  }

  private Optional<SparseImageReader> source() throws IOException, BackstayException {
    if (image.isEmpty()) return Optional.empty();
    SparseImageReader source = SparseImageReader.openValidated(image.get());
    if (DemoDirectory.wouldDelete(source.path()))
      throw SparseImageReader.unusableError(
          ErrorCode.UNSUPPORTED,
          image.get(),
          "it is in the directory of an interrupted demo, which this demo would delete",
          "move the image elsewhere");
    return Optional.of(source);
  }
}
