package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorInfo;
import io.backstay.wire.Cbor;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The history of a run does not grow with the number of its volumes (rule G9). */
@Tag("campaign")
class ManyVolumesIT {
  @Test
  void aLongRunContinuesInPartsAndReportsAllVolumes() throws Exception {
    try (TestGroup group = TestGroup.start()) {
      for (int i = 1; i < 300; i++) group.servers.protect("vol" + i, 0);
      // This is the shortest run: a snapshot of a plain volume is refused immediately.
      var all = new ForEachVolumeWorkflow.Input("*", "Snapshot", null);

      ErrorInfo error = group.expectError(all);

      assertThat(error.message()).isEqualTo("300 of 300 failed");
      for (String part : new String[] {"", "/part-2"})
        assertThat(
                Cbor.jsonMapper()
                    .readTree(group.history(all.workflowId() + part))
                    .path("events")
                    .size())
            .isLessThan(3000);
    }
  }
}
