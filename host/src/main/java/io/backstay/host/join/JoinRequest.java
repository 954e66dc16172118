package io.backstay.host.join;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A host's request to join. The host may repeat it.
 *
 * @param serving whether the host's servers are running. If so, the first host connects to them and
 *     adds them to the catalog
 */
public record JoinRequest(
    String host, String secret, SortedMap<String, JoiningServer> servers, boolean serving) {
  public JoinRequest {
    Names.requireValidUnquarantined("host", host);
    servers = new TreeMap<>(servers);
    servers.keySet().forEach(name -> Names.requireValidUnquarantined("server", name));
  }

  /**
   * @param request PKCS#10 request, in base64
   * @param port port on which the server listens for other servers
   * @param metricsPort metrics port, on loopback
   */
  public record JoiningServer(
      String request,
      int port,
      int metricsPort,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<NodeCertificateRequests> node) {}

  /**
   * The further PKCS#10 requests of a catalog node, in base64.
   *
   * @param temporal for the Temporal server on the node's host
   */
  public record NodeCertificateRequests(String signing, String temporal) {}

  public JoinRequest asServing() {
    return new JoinRequest(host, secret, servers, true);
  }

  /** Omits the secret, so this may be logged. */
  @Override
  public String toString() {
    return "%s asks for %s".formatted(host, servers.keySet());
  }
}
