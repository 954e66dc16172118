package io.backstay.client.point;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.backstay.model.BackstayException;
import io.backstay.model.PointRemovalPreview;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;

/** The points that an archive would remove and keep. A real removal uses the same code. */
public record RemovalPreview(
    String volume, String archive, @JsonUnwrapped PointRemovalPreview summary) {

  /**
   * @param plan a {@link Command.PreviewRetention} or {@link Command.PreviewPointRemoval}
   */
  public static RemovalPreview query(ServerRpc servers, String volume, String archive, Command plan)
      throws BackstayException, IOException, InterruptedException {
    Reply.RemovalDecisionList decisionList =
        servers.query(archive, plan, Reply.RemovalDecisionList.class);
    return new RemovalPreview(volume, archive, decisionList.summary());
  }
}
