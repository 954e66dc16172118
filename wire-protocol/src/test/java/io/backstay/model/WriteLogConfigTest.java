package io.backstay.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.wire.Cbor;
import org.junit.jupiter.api.Test;

/** The interval between a volume's cuts (rule M1). */
class WriteLogConfigTest {
  @Test
  void aCustomIntervalIsKept() throws Exception {
    WriteLogConfig plan = new WriteLogConfig("/dev/l", 1024, 64, LogFullPolicy.OVERFLOW, 60);
    assertThat(Cbor.read(Cbor.write(plan), WriteLogConfig.class)).isEqualTo(plan);
  }

  @Test
  void theCutIntervalIsAtLeastOneSecond() {
    assertThatThrownBy(() -> new WriteLogConfig("/dev/l", 1024, 64, LogFullPolicy.OVERFLOW, 0))
        .hasMessageContaining("must be between 1 and 86400 seconds");
  }
}
