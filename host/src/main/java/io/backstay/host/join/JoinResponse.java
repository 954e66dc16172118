package io.backstay.host.join;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.ErrorInfo;
import io.backstay.model.ServerRecord;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * @param error why the host may not join
 * @param welcome what the host needs for its servers
 * @param unreached the new host's servers that the first host cannot reach, each with the reason
 */
public record JoinResponse(
    Optional<ErrorInfo> error, Optional<HostBootstrap> welcome, Map<String, String> unreached) {
  /**
   * @param temporal the Temporal server, without the address of its web UI
   * @param authority the group's CA certificate, in PEM
   * @param cluster CA certificate of an external Temporal cluster, in PEM
   * @param certificates the certificates in PEM, by the name of their file without ".crt"
   * @param own the host's servers
   * @param others all other servers of the group, which the host must be able to reach
   * @param kit the group's encrypted recovery kit, in base64
   * @param operators the operators that the host's servers accept, as lines of {@link
   *     io.backstay.server.OperatorKeyStore}
   * @param test whether failures may be simulated in the group
   * @param archiveKeys the key files of the host's encrypted archives, by archive
   */
  public record HostBootstrap(
      String group,
      GroupConfigFile.TemporalEndpoint temporal,
      boolean test,
      String authority,
      Optional<String> cluster,
      ServerRecord catalog,
      Map<String, String> certificates,
      List<ServerRecord> own,
      List<ServerRecord> others,
      String kit,
      List<String> operators,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> archiveKeys) {
    public HostBootstrap {
      archiveKeys = archiveKeys == null ? Map.of() : Map.copyOf(archiveKeys);
    }
  }

  static JoinResponse refused(ErrorInfo error) {
    return new JoinResponse(Optional.of(error), Optional.empty(), Map.of());
  }

  static JoinResponse welcome(HostBootstrap hostBootstrap) {
    return new JoinResponse(Optional.empty(), Optional.of(hostBootstrap), Map.of());
  }

  static JoinResponse ofConnectivityCheck(Map<String, String> unreached) {
    return new JoinResponse(Optional.empty(), Optional.empty(), unreached);
  }
}
