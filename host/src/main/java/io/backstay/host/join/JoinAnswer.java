package io.backstay.host.join;

import io.backstay.host.group.GroupFile;
import io.backstay.model.Refusal;
import io.backstay.model.ServerRecord;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * @param refusal why the host may not join
 * @param welcome what the host needs for its servers
 * @param unreached the new host's servers that the first host cannot reach, each with the reason
 */
public record JoinAnswer(
    Optional<Refusal> refusal, Optional<Welcome> welcome, Map<String, String> unreached) {
  /**
   * @param temporal the Temporal server, without the address of its web UI
   * @param authority the group's CA certificate, in PEM
   * @param cluster CA certificate of an external Temporal cluster, in PEM
   * @param certificates the certificates in PEM, by the name of their file without ".crt"
   * @param own the host's servers
   * @param others all other servers of the group, which the host must be able to reach
   * @param kit the group's encrypted recovery kit, in base64
   * @param operators the operators that the host's servers accept, as lines of {@link
   *     io.backstay.server.OperatorKeys}
   * @param test whether failures may be simulated in the group
   */
  public record Welcome(
      String group,
      GroupFile.TemporalPlace temporal,
      boolean test,
      String authority,
      Optional<String> cluster,
      ServerRecord catalog,
      Map<String, String> certificates,
      List<ServerRecord> own,
      List<ServerRecord> others,
      String kit,
      List<String> operators) {}

  static JoinAnswer refused(Refusal refusal) {
    return new JoinAnswer(Optional.of(refusal), Optional.empty(), Map.of());
  }

  static JoinAnswer welcome(Welcome welcome) {
    return new JoinAnswer(Optional.empty(), Optional.of(welcome), Map.of());
  }

  static JoinAnswer checked(Map<String, String> unreached) {
    return new JoinAnswer(Optional.empty(), Optional.empty(), unreached);
  }
}
