package io.backstay.archive;

import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.PointImage;
import io.backstay.model.Point.Proof;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.NoSpaceException;
import io.backstay.server.RoleParts;
import io.backstay.target.NoRoomLeft;
import io.backstay.target.Target;
import io.backstay.target.TargetOrder;
import io.backstay.target.Targets;
import io.backstay.transfer.ImageCopy;
import io.backstay.transfer.ImageSender;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;

/**
 * One attempt at a restore. It resumes at the end of the target's durable data. A local target is
 * written directly; a remote target is written through the storage server on its host.
 */
record RestoreRun(RoleParts parts, Targets targets, Work.Restore work) {

  WorkResult.Restored restore(RunningOperation operation, PointImage image)
      throws RefusedException, IOException, InterruptedException {
    try {
      if (work.receiver().isPresent()) sendTo(work.receiver().get(), operation, image);
      else write(operation, image);
    } catch (CorruptImageException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.CORRUPT, "the image of gid %d is damaged".formatted(work.gid()))
              .attempted("restore %s to %s".formatted(operation.volume(), work.path()))
              .found(e.getMessage())
              .next("restore another point; 'backstay verify' lists all damage"));
    }
    return new WorkResult.Restored(
        work.gid(),
        work.path(),
        image.sizeBytes(),
        operation.bytesSent(),
        operation.bytesResent(),
        operation.seconds());
  }

  private void write(RunningOperation operation, PointImage image)
      throws RefusedException, IOException, InterruptedException {
    TargetOrder order =
        new TargetOrder(
            operation.operation(),
            operation.volume(),
            work.gid(),
            image.sizeBytes(),
            work.path(),
            work.overwrite(),
            work.grant());
    try (Target target = targets.open(order)) {
      if (target.complete()) return;
      operation.step("writing", image.sizeBytes());
      operation.beginAt(target.resumeAt());
      new ImageCopy(parts.time(), parts.pool(), parts.config().transfers())
          .copy(image, target, target.resumeAt(), operation, work.bytesPerSecondMax());
      target.finish();
    } catch (NoSpaceException e) {
      throw NoRoomLeft.refusal(parts.devices(), order, e);
    }
  }

  private void sendTo(Work.Receiver receiver, RunningOperation operation, PointImage image)
      throws RefusedException, IOException, InterruptedException {
    operation.step("connecting to " + receiver.server(), image.sizeBytes());
    try (Channel channel = parts.dialer().dial(receiver.server(), receiver.address())) {
      operation.whenStopped(channel);
      channel.send(
          Frame.of(
              new Message.OpenTarget(
                  operation.operation(),
                  operation.volume(),
                  work.gid(),
                  image.sizeBytes(),
                  work.path(),
                  work.overwrite(),
                  work.grant())));
      Message.ImageResume resume =
          switch (channel.receive().message()) {
            case Message.ImageResume answer -> answer;
            case Message.Answer(Reply.Refused refused) ->
                throw new RefusedException(refused.refusal());
            case Message other ->
                throw new IOException(
                    receiver.server() + " replied to a restore request with " + other.words());
          };
      if (resume.committed().isPresent()) return;
      operation.step("sending", image.sizeBytes());
      operation.beginAt(resume.offset());
      new ImageSender(parts.time(), parts.pool(), image, operation, work.bytesPerSecondMax())
          .send(
              channel,
              resume.offset(),
              () ->
                  new Message.ImageEnd(
                      Proof.FROZEN, operation.bytesSent(), operation.bytesResent()));
    }
  }
}
