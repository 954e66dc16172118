package io.backstay.net;

import io.netty.channel.ConnectTimeoutException;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslHandshakeTimeoutException;
import java.io.IOException;
import java.net.NoRouteToHostException;
import java.nio.channels.ClosedChannelException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;

/** Produces a human-readable reason for a connection failure, for the log. */
public final class DisconnectFormatter {
  private static final int DEPTH_MAX = 16;

  /** How BoringSSL and the JDK report a missing client certificate. */
  private static final List<String> NO_CERTIFICATE =
      List.of("PEER_DID_NOT_RETURN_A_CERTIFICATE", "Empty client certificate chain");

  /** Matches "finishConnect(..) failed with error(-111): Connection refused: /127.0.0.1:30007". */
  private static final Pattern SYSTEM_ERROR =
      Pattern.compile(".* failed with error\\(-\\d+\\): ([^:]+).*", Pattern.DOTALL);

  private DisconnectFormatter() {}

  public static String describe(Throwable thrown) {
    Throwable outer =
        thrown instanceof DecoderException decoder && decoder.getCause() != null
            ? decoder.getCause()
            : thrown;
    if (outer instanceof NotSslRecordException) return "it does not speak TLS";
    if (outer instanceof ConnectTimeoutException || outer instanceof SslHandshakeTimeoutException)
      return "the request timed out";
    if (outer instanceof NoRouteToHostException)
      return "its host does not answer"; // Netty's message is "null: ..."
    if (outer instanceof ClosedChannelException)
      return "it closed the connection without giving a reason";
    Optional<Throwable> refused = certificateFailure(outer);
    if (refused.isPresent()) {
      return "its certificate was rejected: %s: %s"
          .formatted(refused.get().getClass().getSimpleName(), text(refused.get()));
    }
    String text = text(outer);
    if (NO_CERTIFICATE.stream().anyMatch(text::contains)) {
      return "it presented no certificate from this group's CA";
    }
    return text.toLowerCase(Locale.ROOT).contains("alert")
        ? "it refused the connection: " + text
        : text;
  }

  /** The innermost certificate-related exception in the chain of causes. */
  private static Optional<Throwable> certificateFailure(Throwable outer) {
    return Stream.iterate(outer, Objects::nonNull, Throwable::getCause)
        .limit(DEPTH_MAX)
        .filter(cause ->
            cause instanceof CertificateException || cause instanceof CertPathValidatorException)
        .reduce((earlier, later) -> later);
  }

  private static String text(Throwable thrown) {
    if (thrown.getMessage() == null) return thrown.getClass().getSimpleName();
    Matcher system = SYSTEM_ERROR.matcher(thrown.getMessage());
    return system.matches() ? system.group(1).toLowerCase(Locale.ROOT) : thrown.getMessage();
  }

  /** Whether the failure is just a reset or timeout, rather than the peer's fault. */
  public static boolean isResetOrTimeout(Throwable thrown) {
    return thrown instanceof IOException && !(thrown instanceof SSLException);
  }
}
