package io.backstay.gateway.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.WebCertificate;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Prerequisites;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.platform.Env;
import java.nio.file.Files;
import java.nio.file.Path;
import org.eclipse.jetty.util.ssl.SslContextFactory;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The console's certificate, in the formats that OpenSSL writes (rule W1). */
class ReloadingTlsContextIT {
  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));

  @TempDir private Path directory;

  private ConsoleEndpoint.Tls files;

  @BeforeEach
  void chooseFiles() {
    Prerequisites.requirePrograms("openssl");
    files = new ConsoleEndpoint.Tls(directory + "/chain.pem", directory + "/key.pem");
  }

  private void openssl(String arguments) throws Exception {
    programRunner.run(
        "openssl",
        arguments
            .replace("KEY", files.keyFile())
            .replace("CHAIN", files.certificateFile())
            .split(" "));
  }

  private void certify(String name) throws Exception {
    openssl("req -x509 -key KEY -out CHAIN -subj /CN=" + name);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "genrsa -out KEY 2048",
        "genrsa -traditional -out KEY 2048",
        "genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out KEY",
        "ecparam -name secp384r1 -genkey -out KEY"
      })
  void theUsualKeyFormatsAreAccepted(String generate) throws Exception {
    openssl(generate);
    certify("console");
    Path chain = Path.of(files.certificateFile());
    Files.writeString(chain, Files.readString(chain).repeat(2));

    assertThat(WebCertificate.read(files).chain()).hasSize(2);
  }

  @Test
  void aRenewalTakesEffectOnceBothFilesMatch() throws Exception {
    String generate = "ecparam -name prime256v1 -genkey -out KEY";
    openssl(generate);
    certify("old");
    ReloadingTlsContext tlsContext = new ReloadingTlsContext(files, Env.system());
    SslContextFactory context = tlsContext.connectionFactory().getSslContextFactory();
    context.start();

    openssl(generate);
    tlsContext.reload();
    assertThatThrownBy(() -> WebCertificate.read(files)).hasMessageContaining("is not the key of");
    assertThat(context.getX509("console").getHosts()).containsExactly("old");

    certify("new");
    tlsContext.reload();
    assertThat(context.getX509("console").getHosts()).containsExactly("new");
  }
}
