package io.backstay.cli.point;

import io.backstay.cli.command.AtExit;
import io.backstay.cli.command.ResultTexts;
import io.backstay.cli.command.Shell;
import io.backstay.cli.convert.FileProgress;
import io.backstay.client.file.ImageFile;
import io.backstay.client.point.FoundPoint;
import io.backstay.client.point.RestoreEffect;
import io.backstay.client.run.Completed;
import io.backstay.device.LinuxDevices;
import io.backstay.host.group.MachineFiles;
import io.backstay.model.Refusal;
import io.backstay.model.RefusedException;
import io.backstay.policy.ChosenPoint;
import io.backstay.seam.DeviceFacts;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * A restore in which the command itself writes the file, and there is no run: on an operator's own
 * machine (rule W12), or on any host while Temporal is not available (rule C18).
 */
record LocalRestore(Shell shell, FoundPoint point, String node, Path path) {
  RestoreEffect effect() throws IOException {
    ChosenPoint chosen = point.chosen();
    boolean exists = Files.isRegularFile(path);
    Optional<Refusal> obstacle = ImageFile.obstacle(path);
    return new RestoreEffect(
        point.volume(),
        point.gid(),
        chosen.point().time(),
        gapSeconds(),
        point.archive(),
        chosen.point().sizeBytes(),
        node,
        path.toString(),
        Optional.of(exists ? DeviceFacts.Kind.FILE : DeviceFacts.Kind.ABSENT)
            .filter(_ -> obstacle.isEmpty()),
        exists ? Files.size(path) : 0,
        exists,
        obstacle.stream().toList(),
        point.source().newer(),
        point.source().away());
  }

  private Double gapSeconds() {
    return point.chosen().gap().map(ChosenPoint.Gap::seconds).orElse(null);
  }

  void run(ImageFile.Existing existing, long bytesPerSecondMax)
      throws RefusedException, IOException, InterruptedException {
    MachineFiles.requireUnused(path.toString(), new LinuxDevices(shell.time()));
    long began = shell.time().nanos();
    long sizeBytes = point.chosen().point().sizeBytes();
    long written;
    try (ImageFile file = ImageFile.create(path, existing);
        AtExit _ = new AtExit("delete the partial file", () -> discard(file));
        FileProgress progress = new FileProgress(shell)) {
      written =
          shell
              .client()
              .files()
              .restore(
                  point,
                  file,
                  bytesPerSecondMax,
                  done -> progress.at("restoring", done, sizeBytes));
    }
    RestoreWorkflow.Result result =
        new RestoreWorkflow.Result(
            point.volume(),
            point.gid(),
            path.toString(),
            written,
            sizeBytes,
            (shell.time().nanos() - began) / 1e9,
            null,
            point.chosen().point().time(),
            gapSeconds(),
            point.chosen().gap().map(ChosenPoint.Gap::evidence).orElse(null),
            point.archive(),
            point.source().newer().orElse(null),
            point.source().away().orElse(null));
    shell.output().object(new Completed<>("", "", result), () -> ResultTexts.text(result));
  }

  private void discard(ImageFile file) {
    try {
      file.close();
    } catch (IOException e) {
      shell.note("could not delete the partial file: " + e.getMessage());
    }
  }
}
