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
public interface RpcObserver {
  /**
   * What was known at the time of a request. It is passed on with the answer.
   *
   * @param epoch the highest epoch that the server had accepted
   * @param revision the highest reported revision of the catalog
   * @param over whether the requesting run had been cancelled and had ended
   * @param points the reported points
   */
  record PriorState(long nanos, long epoch, long revision, boolean over, List<Long> points) {
    public PriorState(long nanos, long epoch, long revision, boolean over) {
      this(nanos, epoch, revision, over, List.of());
    }
  }

  PriorState onRequest(String server, Peer by, Command command);

  void onReply(String server, Peer to, Command command, PriorState priorState, Reply reply);

  PriorState onTransferOpened(String server, Message opening);

  void onImageResumed(
      String archive, Message.OpenImage open, PriorState priorState, Message.ImageResume resume);

  void onImageDurable(String archive, Message.OpenImage open, long upTo);

  void onImageCommitted(String archive, Message.OpenImage open, Message.Committed committed);
}
