package io.backstay.archive.points;

import io.backstay.model.Cut;
import io.backstay.platform.ChangeStamp;
import io.backstay.wire.Message;

/**
 * The progress of a hash backup, and the conditions under which another attempt may resume it.
 *
 * @param operation the operation that sends the backup and holds the compared point
 * @param stamp the source's change stamp when reading started
 * @param point the compared point
 * @param origin start of the new point; replaying the log from here makes the data consistent
 * @param upTo all data before this offset has been compared
 * @param fileBytes size of the diff so far
 */
public record PartialHashBackup(
    String operation,
    ChangeStamp stamp,
    long sizeBytes,
    Cut point,
    Message.ImageLogStart origin,
    long upTo,
    long fileBytes) {

  public static PartialHashBackup initial(
      Message.OpenImage open, Message.ImageLogStart origin, Cut point) {
    return new PartialHashBackup(
        open.operation(), open.stamp(), open.sizeBytes(), point, origin, 0, 0);
  }

  public PartialHashBackup withOperation(String newOperation) {
    return new PartialHashBackup(newOperation, stamp, sizeBytes, point, origin, upTo, fileBytes);
  }

  PartialHashBackup withProgress(long newUpTo, long newFileBytes) {
    return new PartialHashBackup(operation, stamp, sizeBytes, point, origin, newUpTo, newFileBytes);
  }

  /**
   * Whether there is evidence that the source is the same: its log session or its change stamp
   * matches. Without evidence, only the same operation may resume.
   */
  public boolean hasSameSource(Message.OpenImage open) {
    return sizeBytes == open.sizeBytes()
        && stamp.equals(open.stamp())
        && (stamp.isKnown() || operation.equals(open.operation()));
  }

  public boolean isBasedOn(PointRecipe recipe) {
    Cut cut = recipe.endCut();
    return cut.gid() == point.gid() && cut.hasFingerprint(point.fingerprint());
  }
}
