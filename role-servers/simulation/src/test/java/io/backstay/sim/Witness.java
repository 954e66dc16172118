package io.backstay.sim;

import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.util.List;

/**
 * Sees every request to a server and every answer at the moment it is sent, even if the answer is
 * then lost.
 */
public interface Witness {
  /**
   * What was known at the time of a request. It is passed on with the answer.
   *
   * @param epoch the highest epoch that the server had accepted
   * @param revision the highest reported revision of the catalog
   * @param over whether the requesting run had been cancelled and had ended
   * @param points the reported points
   */
  record Before(long nanos, long epoch, long revision, boolean over, List<Long> points) {
    public Before(long nanos, long epoch, long revision, boolean over) {
      this(nanos, epoch, revision, over, List.of());
    }
  }

  Before asked(String server, Peer by, Command command);

  void answered(String server, Peer to, Command command, Before before, Reply reply);

  Before opened(String server, Message opening);

  void imageResumed(
      String archive, Message.OpenImage open, Before before, Message.ImageResume resume);

  void imageDurable(String archive, Message.OpenImage open, long upTo);

  void imageCommitted(String archive, Message.OpenImage open, Message.Committed committed);
}
