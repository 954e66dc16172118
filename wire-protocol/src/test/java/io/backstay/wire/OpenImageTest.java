package io.backstay.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Servers of other releases read and write exactly these fields. */
class OpenImageTest {
  private static final String HEAD =
      """
      {"is":"open-image","operation":"r/1","volume":"vol0","epoch":2,"sizeBytes":4096,\
      "stamp":{"evidence":"e"}\
      """;
  private static final String NO_ORIGIN = ",\"origin\":null";
  private static final String ORIGIN =
      """
      ,"origin":{"session":{"number":1,"uuid":"00000000000000010000000000000002","firstGid":0,\
      "firstLsid":0},"begin":{"session":1,"lsid":0,"gid":5,"time":"2026-11-21T12:00:00Z",\
      "firstWrite":null,"explicit":true,"label":null}}\
      """;
  private static final String COMPARISON = ",\"comparison\":{\"releasedGid\":3}";
  private static final String POINT =
      """
      ,"point":{"gid":5,"time":"2026-11-21T12:00:00Z","label":null,"clean":true,"sizeBytes":4096,\
      "storedBytes":512,"proof":"frozen","explicit":true,"quietUntil":null}\
      """;

  @Test
  void anImageWithoutAnOriginIsOfAPlainVolume() throws IOException {
    assertFormat(NO_ORIGIN, ImageSource.Plain.class);
    assertFormat(
        NO_ORIGIN + COMPARISON + ",\"moment\":\"2026-11-21T12:00:00Z\"", ImageSource.Plain.class);
  }

  @Test
  void anImageWithAnOriginIsOfALoggedVolume() throws IOException {
    assertFormat(ORIGIN, ImageSource.Logged.class);
    assertFormat(ORIGIN + COMPARISON, ImageSource.Logged.class);
  }

  @Test
  void anImageWithAPointIsAReplica() throws IOException {
    assertFormat(ORIGIN + COMPARISON + POINT, ImageSource.Replica.class);
    assertFormat(ORIGIN + POINT + ",\"seed\":\"/seed\"", ImageSource.Replica.class);
  }

  @Test
  void aPointWithoutAnOriginIsMalformed() throws IOException {
    byte[] bytes = Cbor.write(Cbor.jsonMapper().readTree(HEAD + NO_ORIGIN + POINT + "}"));
    assertThatThrownBy(() -> Cbor.read(bytes, Message.class))
        .isInstanceOf(MalformedFrameException.class);
  }

  private static void assertFormat(String fields, Class<? extends ImageSource> source)
      throws IOException {
    String json = HEAD + fields + "}";
    Message message = Cbor.jsonMapper().readValue(json, Message.class);
    assertThat(((Message.OpenImage) message).source()).isInstanceOf(source);
    assertThat(Cbor.jsonMapper().writeValueAsString(message)).isEqualTo(json);
    assertThat(Cbor.read(Cbor.write(message), Message.class)).isEqualTo(message);
  }
}
