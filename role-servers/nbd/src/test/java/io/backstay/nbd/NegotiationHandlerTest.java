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
  private Served served;

  @BeforeEach
  void serve() throws IOException {
    served = new Served(directory, new MemoryExport(Served.NAME, Served.SIZE_BYTES));
  }

  @AfterEach
  void stop() {
    served.close();
  }

  private RawClient greeted() throws IOException {
    return RawClient.greeted(served.unixAddress());
  }

  @Test
  void goReportsSizeFlagsNameDescriptionAndBlockSizes() throws IOException {
    try (RawClient client = greeted()) {
      List<RawClient.Reply> replies =
          client.option(NbdProtocol.OPT_GO, RawClient.wish(Served.NAME, NbdProtocol.INFO_NAME));
      ByteBuffer export = replies.get(0).bytes();
      assertThat(export.getShort()).isEqualTo((short) NbdProtocol.INFO_EXPORT);
      assertThat(export.getLong()).isEqualTo(Served.SIZE_BYTES);
      assertThat(export.getShort() & NbdProtocol.CAN_MULTI_CONN).isNotZero();
      assertThat(replies.get(1).text()).endsWith(Served.NAME);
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
        RawClient.Reply reply = client.option(option, new byte[100]).getLast();
        assertThat(reply.type()).isEqualTo(NbdProtocol.REP_ERR_UNSUP);
        assertThat(reply.option()).isEqualTo(option);
      }
      client.go(Served.NAME);
    }
  }

  @Test
  void malformedOptionsAreInvalidAndTheConnectionStaysOpen() throws IOException {
    byte[] tooLongName = {0, 0, 0, 99, 'x', 0, 0};
    try (RawClient client = greeted()) {
      client.option(NbdProtocol.OPT_STRUCTURED_REPLY);
      for (RawClient.Reply reply :
          List.of(
              client.option(NbdProtocol.OPT_LIST, (byte) 1).getLast(),
              client.option(NbdProtocol.OPT_STRUCTURED_REPLY, (byte) 1).getLast(),
              client.option(NbdProtocol.OPT_STARTTLS, (byte) 1).getLast(),
              client.option(NbdProtocol.OPT_GO).getLast(),
              client.option(NbdProtocol.OPT_GO, tooLongName).getLast(),
              client.option(NbdProtocol.OPT_INFO, RawClient.name(Served.NAME)).getLast(),
              client.option(NbdProtocol.OPT_SET_META_CONTEXT, tooLongName).getLast(),
              client.option(NbdProtocol.OPT_LIST_META_CONTEXT, new byte[7]).getLast())) {
        assertThat(reply.type()).isEqualTo(NbdProtocol.REP_ERR_INVALID);
      }
      client.go(Served.NAME);
    }
  }

  @Test
  void anOldClientGetsItsZeroesUnlessItWantsNone() throws IOException {
    byte[] name = Served.NAME.getBytes(StandardCharsets.UTF_8);
    try (RawClient client = RawClient.connect(served.tcpAddress())) {
      client.greet(NbdProtocol.FIXED_NEWSTYLE);
      client.send(NbdSocket.encodeOption(NbdProtocol.OPT_EXPORT_NAME, name));
      ByteBuffer notified = client.read(10 + NbdProtocol.ZEROES_BYTES);
      assertThat(notified.getLong()).isEqualTo(Served.SIZE_BYTES);
      assertThat(client.read(0, 512)).hasSize(512);
    }
    try (RawClient client = greeted()) {
      client.send(NbdSocket.encodeOption(NbdProtocol.OPT_EXPORT_NAME, name));
      assertThat(client.read(10).getLong()).isEqualTo(Served.SIZE_BYTES);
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
          NbdSocket.encodeOption(NbdProtocol.OPT_GO, RawClient.wish(Served.NAME)).flip();
      ByteBuffer both = ByteBuffer.allocate(go.remaining() + NbdProtocol.REQUEST_BYTES);
      both.put(go).put(RawClient.requestBytes(NbdProtocol.READ, 0, 7, 0, 512).flip());
      client.send(both);
      RawClient.Reply reply = client.reply();
      while (reply.type() != NbdProtocol.REP_ACK) reply = client.reply();
      assertThat(client.answer(512))
          .satisfies(answer -> {
            assertThat(answer.cookie()).isEqualTo(7);
            assertThat(answer.data()).hasSize(512);
          });
    }
  }
}
