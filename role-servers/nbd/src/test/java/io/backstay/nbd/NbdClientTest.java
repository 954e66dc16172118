package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class NbdClientTest {
  private static final int MIB = 1 << 20;
  private NbdServerFixture served;
  private NbdClient client;

  @BeforeEach
  void connect(@TempDir Path directory) throws IOException {
    served =
        new NbdServerFixture(
            directory, new MemoryExport(NbdServerFixture.NAME, NbdServerFixture.SIZE_BYTES));
    client = NbdClient.connect("nbd+unix:///vol0?socket=" + served.unix.address());
  }

  @AfterEach
  void close() throws IOException {
    client.close();
    served.close();
  }

  @Test
  void aReadReturnsWhatEarlierBurstsWrote() throws IOException {
    byte[] data = new byte[MIB];
    Arrays.fill(data, (byte) 7);
    client.write(data, 0, MIB);
    client.trim(0, MIB);
    client.flush();
    client.readAndDiscard(MIB, 0, MIB);

    ByteBuffer read = ByteBuffer.allocate(MIB);
    client.read(MIB, read);

    assertThat(read.array()).isEqualTo(data);
  }

  @Test
  void aBurstFailsIfOneOfItsRequestsFails() {
    assertThatThrownBy(() -> client.write(new byte[512], 0, NbdServerFixture.SIZE_BYTES))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("returned error");
  }
}
