package io.backstay.client.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.GroupHistory;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class VolumeLookupTest {
  /** A copy of the catalog may be older than the volume. */
  @Test
  void onlyTheCatalogItselfCanReportAVolumeAsUnknown() {
    CatalogView view =
        RecordFixtures.catalogView(
            new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
            "g",
            Instant.EPOCH,
            List.of(),
            Map.of(),
            Map.of(),
            List.of());
    assertThat(VolumeLookup.unknownVolumeError(view, "v").error().code())
        .isEqualTo(ErrorCode.UNKNOWN_VOLUME);
    ErrorInfo unreachable = VolumeLookup.unknownVolumeError(view.asCachedCopy(), "v").error();
    assertThat(unreachable.code()).isEqualTo(ErrorCode.UNREACHABLE);
    assertThat(unreachable.found())
        .contains("there is no volume 'v', according to the catalog copy from 1970-01-01");
    assertThatThrownBy(() -> VolumeLookup.require(catalog(view.asCachedCopy()), "v"))
        .isInstanceOf(BackstayException.class)
        .hasMessage("the catalog cannot be reached");
  }

  private static ServerRpc catalog(CatalogView view) {
    return new ServerRpc() {
      @Override
      public Reply call(String server, Command command) {
        throw new AssertionError("not needed");
      }

      @Override
      public CatalogView fetchCatalog() {
        return view;
      }
    };
  }
}
