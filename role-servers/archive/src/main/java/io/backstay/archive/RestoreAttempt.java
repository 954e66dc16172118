package io.backstay.archive;

import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.PointImage;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point.ConsistencyProof;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.NoSpaceException;
import io.backstay.server.ServerContext;
import io.backstay.target.RestoreDiskFullErrors;
import io.backstay.target.RestoreTargetRequest;
import io.backstay.target.RestoreTargetService;
import io.backstay.target.RestoreTargetWriter;
import io.backstay.transfer.ImageSender;
import io.backstay.transfer.LocalImageCopier;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;

/**
 * One attempt at a restore. It resumes at the end of the target's durable data. A local target is
 * written directly; a remote target is written through the storage server on its host.
 */
final class RestoreAttempt {
  private final ServerContext context;
  private final RestoreTargetService targets;
  private final Work.Restore work;

  RestoreAttempt(ServerContext context, RestoreTargetService targets, Work.Restore work) {
    this.context = context;
    this.targets = targets;
    this.work = work;
  }

  WorkResult.Restored restore(RunningOperation operation, PointImage image)
      throws BackstayException, IOException, InterruptedException {
    try {
      if (work.receiver().isPresent()) sendTo(work.receiver().get(), operation, image);
      else write(operation, image);
    } catch (CorruptImageException e) {
      throw ErrorCode.CORRUPT
          .exception("the image of gid %d is damaged".formatted(work.gid()))
          .attempted("restore %s to %s".formatted(operation.volume(), work.path()))
          .found(e.getMessage())
          .next("restore another point; 'backstay verify' lists all damage");
    }
    return new WorkResult.Restored(
        work.gid(),
        work.path(),
        image.sizeBytes(),
        operation.bytesSent(),
        operation.bytesResent(),
        operation.elapsedSeconds());
  }

  private void write(RunningOperation operation, PointImage image)
      throws BackstayException, IOException, InterruptedException {
    RestoreTargetRequest targetRequest =
        new RestoreTargetRequest(
            operation.operationId(),
            operation.volume(),
            work.gid(),
            image.sizeBytes(),
            work.path(),
            work.overwrite(),
            work.grant());
    try (RestoreTargetWriter target = targets.openTargetWriter(targetRequest)) {
      if (target.isComplete()) return;
      operation.setStep("writing", image.sizeBytes());
      operation.beginAttemptAtOffset(target.resumeOffset());
      new LocalImageCopier(context.env(), context.bufferPool(), context.config().transfers())
          .copy(image, target, target.resumeOffset(), operation, work.bytesPerSecondMax());
      target.finish();
    } catch (NoSpaceException e) {
      throw RestoreDiskFullErrors.noSpace(context.devices(), targetRequest, e);
    }
  }

  private void sendTo(Work.RestoreReceiver receiver, RunningOperation operation, PointImage image)
      throws BackstayException, IOException, InterruptedException {
    operation.setStep("connecting to " + receiver.server(), image.sizeBytes());
    try (Channel channel = context.dialer().dial(receiver.server(), receiver.address())) {
      operation.closeOnStop(channel);
      channel.send(
          Frame.of(
              new Message.OpenTarget(
                  operation.operationId(),
                  operation.volume(),
                  work.gid(),
                  image.sizeBytes(),
                  work.path(),
                  work.overwrite(),
                  work.grant())));
      Message.ImageResume resume =
          switch (channel.receive().message()) {
            case Message.ImageResume answer -> answer;
            case Message.Response(Reply.Refused refused) ->
                throw new BackstayException(refused.error());
            case Message other ->
                throw new IOException(
                    receiver.server()
                        + " replied to a restore request with "
                        + other.description());
          };
      if (resume.committed().isPresent()) return;
      operation.setStep("sending", image.sizeBytes());
      operation.beginAttemptAtOffset(resume.offset());
      new ImageSender(
              context.env(), context.bufferPool(), image, operation, work.bytesPerSecondMax())
          .send(
              channel,
              resume.offset(),
              () ->
                  new Message.ImageEnd(
                      ConsistencyProof.FROZEN, operation.bytesSent(), operation.bytesResent()));
    }
  }
}
