package io.backstay.client.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.twin.Brief;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class VolumeRecordsTest {
  /** A copy of the catalog may be older than the volume. */
  @Test
  void onlyTheCatalogItselfCanReportAVolumeAsUnknown() {
    CatalogView view =
        Brief.catalogView(
            new CatalogMark(new History("0000000a", List.of()), 1),
            "g",
            Instant.EPOCH,
            List.of(),
            Map.of(),
            Map.of(),
            List.of());
    assertThat(VolumeRecords.unknown(view, "v").refusal().code())
        .isEqualTo(RefusalCode.UNKNOWN_VOLUME);
    Refusal away = VolumeRecords.unknown(view.asCopy(), "v").refusal();
    assertThat(away.code()).isEqualTo(RefusalCode.UNREACHABLE);
    assertThat(away.found())
        .contains("there is no volume 'v', according to the catalog copy from 1970-01-01");
    assertThatThrownBy(() -> VolumeRecords.find(catalog(view.asCopy()), "v"))
        .isInstanceOf(RefusedException.class)
        .hasMessage("the catalog cannot be reached");
  }

  private static Servers catalog(CatalogView view) {
    return new Servers() {
      @Override
      public Reply call(String server, Command command) {
        throw new AssertionError("not needed");
      }

      @Override
      public CatalogView catalog() {
        return view;
      }
    };
  }
}
