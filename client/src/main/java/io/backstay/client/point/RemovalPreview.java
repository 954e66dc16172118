package io.backstay.client.point;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalSummary;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;

/** The points that an archive would remove and keep. A real removal uses the same code. */
public record RemovalPreview(String volume, String archive, @JsonUnwrapped RemovalSummary summary) {

  /**
   * @param plan a {@link Command.PlanRetention} or {@link Command.PlanRemoval}
   */
  public static RemovalPreview ask(Servers servers, String volume, String archive, Command plan)
      throws RefusedException, IOException, InterruptedException {
    Reply.Fates fates = servers.ask(archive, plan, Reply.Fates.class);
    return new RemovalPreview(volume, archive, fates.summary());
  }
}
