package io.backstay.cli.point;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ResultFormatter;
import io.backstay.cli.command.ShutdownHook;
import io.backstay.cli.convert.FileProgressPrinter;
import io.backstay.client.file.ImageFileWriter;
import io.backstay.client.point.LocatedPoint;
import io.backstay.client.point.RestorePreview;
import io.backstay.client.run.CompletedRun;
import io.backstay.device.LinuxDeviceProvider;
import io.backstay.host.group.SharedHostPaths;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.DeviceInfo;
import io.backstay.policy.ChosenPoint;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * A restore in which the command itself writes the file, and there is no run: on an operator's own
 * host, or on any host while Temporal is not available.
 */
final class ClientSideRestore {
  private final CliContext cliContext;
  private final LocatedPoint point;
  private final String host;
  private final Path path;

  ClientSideRestore(CliContext cliContext, LocatedPoint point, String host, Path path) {
    this.cliContext = cliContext;
    this.point = point;
    this.host = host;
    this.path = path;
  }

  RestorePreview preview() throws IOException {
    ChosenPoint chosen = point.chosen();
    boolean exists = Files.isRegularFile(path);
    Optional<ErrorInfo> obstacle = ImageFileWriter.findPathError(path);
    return new RestorePreview(
        point.volume(),
        point.gid(),
        chosen.point().time(),
        gapSeconds(),
        point.archive(),
        chosen.point().sizeBytes(),
        host,
        path.toString(),
        Optional.of(exists ? DeviceInfo.Kind.FILE : DeviceInfo.Kind.ABSENT)
            .filter(_ -> obstacle.isEmpty()),
        exists ? Files.size(path) : 0,
        exists,
        obstacle.stream().toList(),
        point.source().newer(),
        point.source().unreachable());
  }

  private Double gapSeconds() {
    return point.chosen().gap().map(ChosenPoint.GapToRequestedTime::seconds).orElse(null);
  }

  void run(ImageFileWriter.OverwritePolicy overwritePolicy, long bytesPerSecondMax)
      throws BackstayException, IOException, InterruptedException {
    SharedHostPaths.requireUnused(path.toString(), new LinuxDeviceProvider(cliContext.env()));
    long began = cliContext.env().nanoTime();
    long sizeBytes = point.chosen().point().sizeBytes();
    long written;
    try (ImageFileWriter file = ImageFileWriter.create(path, overwritePolicy);
        ShutdownHook _ = new ShutdownHook("delete the partial file", () -> discard(file));
        FileProgressPrinter progress = new FileProgressPrinter(cliContext)) {
      written =
          cliContext
              .client()
              .files()
              .restoreImage(
                  point,
                  file,
                  bytesPerSecondMax,
                  done -> progress.onProgress("restoring", done, sizeBytes));
    }
    RestoreWorkflow.Result result =
        new RestoreWorkflow.Result(
            point.volume(),
            point.gid(),
            path.toString(),
            written,
            sizeBytes,
            (cliContext.env().nanoTime() - began) / 1e9,
            null,
            point.chosen().point().time(),
            gapSeconds(),
            point.chosen().gap().map(ChosenPoint.GapToRequestedTime::evidence).orElse(null),
            point.archive(),
            point.source().newer().orElse(null),
            point.source().unreachable().orElse(null));
    cliContext
        .output()
        .printObject(new CompletedRun<>("", "", result), () -> ResultFormatter.text(result));
  }

  private void discard(ImageFileWriter file) {
    try {
      file.close();
    } catch (IOException e) {
      cliContext.printProgress("could not delete the partial file: " + e.getMessage());
    }
  }
}
