package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class NegotiationHandlerTest {
  @TempDir Path directory;
  private NbdServerFixture served;

  @BeforeEach
  void serve() throws IOException {
    served =
        new NbdServerFixture(
            directory, new MemoryExport(NbdServerFixture.NAME, NbdServerFixture.SIZE_BYTES));
  }

  @AfterEach
  void stop() {
    served.close();
  }

  private RawClient greeted() throws IOException {
    return RawClient.connectAndGreet(served.unixAddress());
  }

  @Test
  void goReportsSizeFlagsNameDescriptionAndBlockSizes() throws IOException {
    try (RawClient client = greeted()) {
      List<RawClient.OptionReply> replies =
          client.sendOption(
              NbdProtocol.OPT_GO,
              RawClient.infoPayload(NbdServerFixture.NAME, NbdProtocol.INFO_NAME));
      ByteBuffer export = replies.get(0).bytes();
      assertThat(export.getShort()).isEqualTo((short) NbdProtocol.INFO_EXPORT);
      assertThat(export.getLong()).isEqualTo(NbdServerFixture.SIZE_BYTES);
      assertThat(export.getShort() & NbdProtocol.CAN_MULTI_CONN).isNotZero();
      assertThat(replies.get(1).text()).endsWith(NbdServerFixture.NAME);
      assertThat(replies.get(2).text()).endsWith("memory of a test");
      ByteBuffer sizes = replies.get(3).bytes();
      assertThat(sizes.getShort()).isEqualTo((short) NbdProtocol.INFO_BLOCK_SIZE);
      assertThat(sizes.getInt()).isEqualTo(512);
      assertThat(sizes.getInt()).isEqualTo(4096);
      assertThat(sizes.getInt()).isEqualTo(32 << 20);
      assertThat(client.read(0, 512)).hasSize(512);
    }
  }

  @Test
  void anUnknownOptionIsAnsweredUnsupported() throws IOException {
    try (RawClient client = greeted()) {
      for (int option : new int[] {4, 11, 12, 1234567}) {
        RawClient.OptionReply reply = client.sendOption(option, new byte[100]).getLast();
        assertThat(reply.type()).isEqualTo(NbdProtocol.REP_ERR_UNSUP);
        assertThat(reply.option()).isEqualTo(option);
      }
      client.go(NbdServerFixture.NAME);
    }
  }

  @Test
  void malformedOptionsAreInvalidAndTheConnectionStaysOpen() throws IOException {
    byte[] tooLongName = {0, 0, 0, 99, 'x', 0, 0};
    try (RawClient client = greeted()) {
      client.sendOption(NbdProtocol.OPT_STRUCTURED_REPLY);
      for (RawClient.OptionReply reply :
          List.of(
              client.sendOption(NbdProtocol.OPT_LIST, (byte) 1).getLast(),
              client.sendOption(NbdProtocol.OPT_STRUCTURED_REPLY, (byte) 1).getLast(),
              client.sendOption(NbdProtocol.OPT_STARTTLS, (byte) 1).getLast(),
              client.sendOption(NbdProtocol.OPT_GO).getLast(),
              client.sendOption(NbdProtocol.OPT_GO, tooLongName).getLast(),
              client
                  .sendOption(NbdProtocol.OPT_INFO, RawClient.name(NbdServerFixture.NAME))
                  .getLast(),
              client.sendOption(NbdProtocol.OPT_SET_META_CONTEXT, tooLongName).getLast(),
              client.sendOption(NbdProtocol.OPT_LIST_META_CONTEXT, new byte[7]).getLast())) {
        assertThat(reply.type()).isEqualTo(NbdProtocol.REP_ERR_INVALID);
      }
      client.go(NbdServerFixture.NAME);
    }
  }

  @Test
  void anOldClientGetsItsZeroesUnlessItWantsNone() throws IOException {
    byte[] name = NbdServerFixture.NAME.getBytes(StandardCharsets.UTF_8);
    try (RawClient client = RawClient.connect(served.tcpAddress())) {
      client.greet(NbdProtocol.FIXED_NEWSTYLE);
      client.send(NbdSocket.encodeOption(NbdProtocol.OPT_EXPORT_NAME, name));
      ByteBuffer notified = client.read(10 + NbdProtocol.ZEROES_BYTES);
      assertThat(notified.getLong()).isEqualTo(NbdServerFixture.SIZE_BYTES);
      assertThat(client.read(0, 512)).hasSize(512);
    }
    try (RawClient client = greeted()) {
      client.send(NbdSocket.encodeOption(NbdProtocol.OPT_EXPORT_NAME, name));
      assertThat(client.read(10).getLong()).isEqualTo(NbdServerFixture.SIZE_BYTES);
      assertThat(client.read(0, 512)).hasSize(512);
    }
  }

  @Test
  void anOldClientThatRequestsAnUnknownExportIsDisconnected() throws IOException {
    try (RawClient client = greeted()) {
      client.send(NbdSocket.encodeOption(NbdProtocol.OPT_EXPORT_NAME, new byte[] {'x'}));
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void requestsSentRightAfterGoAreAnswered() throws IOException {
    try (RawClient client = greeted()) {
      ByteBuffer go =
          NbdSocket.encodeOption(NbdProtocol.OPT_GO, RawClient.infoPayload(NbdServerFixture.NAME))
              .flip();
      ByteBuffer both = ByteBuffer.allocate(go.remaining() + NbdProtocol.REQUEST_BYTES);
      both.put(go).put(RawClient.requestBytes(NbdProtocol.READ, 0, 7, 0, 512).flip());
      client.send(both);
      RawClient.OptionReply reply = client.readOptionReply();
      while (reply.type() != NbdProtocol.REP_ACK) reply = client.readOptionReply();
      assertThat(client.readResponse(512))
          .satisfies(response -> {
            assertThat(response.cookie()).isEqualTo(7);
            assertThat(response.data()).hasSize(512);
          });
    }
  }
}
