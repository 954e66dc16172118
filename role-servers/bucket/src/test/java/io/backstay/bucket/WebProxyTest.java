package io.backstay.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WebProxyTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          https://s3.example.com      | ''                | true
          http://s3.example.com       | ''                | false
          https://127.0.0.1:9000      | ''                | false
          https://s3.example.com      | a.org,example.com | false
          https://s3.example.com      | .example.com      | false
          https://s3.example.com      | ample.com         | true
          https://s3.example.com:9000 | example.com:9000  | false
          https://s3.example.com:9000 | example.com:443   | true
          https://s3.example.com      | *                 | false
          """)
  void theVariablesMeanWhatTheyMeanToCurl(URI store, String noProxy, boolean isUsed)
      throws IOException {
    Map<String, String> environment = Map.of("HTTPS_PROXY", "proxy:3128", "no_proxy", noProxy);

    assertThat(WebProxy.of(store, environment).isPresent()).isEqualTo(isUsed);
  }

  @Test
  void anInvalidValueIsReportedWithoutItsPassword() {
    assertThatThrownBy(() ->
            WebProxy.of(
                URI.create("https://s3.example.com"),
                Map.of("https_proxy", "socks5://me:secret@proxy")))
        .hasMessageContaining("https_proxy")
        .hasMessageNotContaining("secret");
  }
}
