package io.backstay.wlog;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.wlog.LogRecord.Kind;
import io.backstay.wlog.PackHeaderReader.EmptyPaddingPolicy;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.channels.Channels;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Files that walb-tools 1.0.19 made or accepted. */
class WlogSamplesTest {
  @ParameterizedTest
  @CsvSource({
    "s512.wlog, 512, 1000, 1101, 7, 24, 13, 4",
    "s4096.wlog, 4096, 5000, 5012, 2, 7, 5, 1",
    "r512.wlog, 512, 2000, 2047, 3, 9, 7, 1",
    "hand.wlog, 512, 0, 14, 1, 3, 0, 0",
    "bigdiscard.wlog, 512, 0, 4, 1, 1, 2, 0"
  })
  void aSampleContainsWhatItsGeneratorWrote(
      String name,
      int blockBytes,
      long begin,
      long end,
      int packs,
      int writes,
      int discards,
      int pads)
      throws IOException {
    List<WlogItem> items = items(WlogSamples.read(name));
    WlogItem.Begin first = (WlogItem.Begin) items.getFirst();
    WlogItem.End last = (WlogItem.End) items.getLast();
    assertThat(first.header().blockBytes()).isEqualTo(blockBytes);
    assertThat(first.header().beginLsid()).isEqualTo(begin);
    assertThat(last.lsid()).isEqualTo(end);
    assertThat(items.stream().filter(WlogItem.Pack.class::isInstance)).hasSize(packs);
    assertThat(kinds(items, Kind.NORMAL)).hasSize(writes);
    assertThat(kinds(items, Kind.DISCARD)).hasSize(discards);
    assertThat(kinds(items, Kind.PADDING)).hasSize(pads);
  }

  @ParameterizedTest
  @MethodSource("io.backstay.wlog.WlogSamples#wlogs")
  void aSampleRoundTripsByteForByte(String name) throws IOException {
    byte[] sample = WlogSamples.read(name);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    WlogWriter writer = null;
    WlogReader reader = reader(sample);
    for (Optional<WlogItem> next = reader.next(); next.isPresent(); next = reader.next()) {
      switch (next.get()) {
        case WlogItem.Begin begin ->
            writer = WlogWriter.begin(Channels.newChannel(out), begin.header());
        case WlogItem.Pack pack -> writer.writePackHeader(pack.header());
        case WlogItem.IoRecord io -> writer.writeData(io.blocks());
        case WlogItem.End _ -> writer.finish();
      }
    }
    assertThat(out.toByteArray()).isEqualTo(sample);
  }

  private static Stream<WlogItem> kinds(List<WlogItem> items, Kind kind) {
    return items.stream()
        .filter(item -> item instanceof WlogItem.IoRecord io && io.record().kind() == kind);
  }

  private static List<WlogItem> items(byte[] wlog) throws IOException {
    return WlogReaderIT.items(reader(wlog));
  }

  private static WlogReader reader(byte[] wlog) {
    return new WlogReader(
        Channels.newChannel(new ByteArrayInputStream(wlog)),
        EmptyPaddingPolicy.MAY_BE_EMPTY,
        WlogFault.Sink.failFast());
  }
}
