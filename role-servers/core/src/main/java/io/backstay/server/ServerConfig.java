package io.backstay.server;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonProcessingException;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ErasureScheme;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Configuration of one server process: the JSON file of {@code backstay server run --config FILE}.
 * Paths are absolute.
 *
 * @param listen host:port for other servers
 * @param metricsListen host:port for /metrics, /health and /ready; empty for none
 * @param catalog host:port of the catalog
 * @param directory holds the server's durable files
 * @param certificateFile PEM, this server's certificate chain
 * @param keyFile PEM, PKCS#8, mode 0600
 * @param caFile PEM of the group's CA
 * @param restoreRoots directories in which a restore may create new files without a grant
 * @param volumeRoots directories in which volumes may keep data and logs without an operator's
 *     permission
 * @param temporal only for a worker
 * @param nbdListen storage servers and archives only: host:port for NBD clients with a certificate,
 *     in addition to the Unix sockets; empty for none
 * @param web only for a gateway
 * @param pool only for an archive that keeps its volumes in a pool of disks
 * @param encryptionKeyFile only for an archive that was created with encryption
 */
public record ServerConfig(
    String group,
    String name,
    Role role,
    String host,
    String listen,
    Optional<String> metricsListen,
    String catalog,
    String directory,
    String certificateFile,
    String keyFile,
    String caFile,
    List<String> restoreRoots,
    List<String> volumeRoots,
    Optional<Temporal> temporal,
    TransferLimits transfers,
    Optional<String> nbdListen,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ConsoleEndpoint> web,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<PoolDisks> pool,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> encryptionKeyFile) {

  /**
   * Reads the configuration from a file.
   *
   * @throws IOException naming the file, the line and the error
   */
  public static ServerConfig read(Path file) throws IOException {
    try {
      return Cbor.jsonMapper().readValue(Files.readAllBytes(file), ServerConfig.class);
    } catch (JsonProcessingException e) {
      boolean isValue = e.getCause() instanceof IllegalArgumentException;
      String wrong = isValue ? e.getCause().getMessage() : e.getOriginalMessage();
      throw new IOException(
          "invalid configuration in %s, line %d: %s"
              .formatted(file, e.getLocation() == null ? 1 : e.getLocation().getLineNr(), wrong),
          e);
    }
  }

  /**
   * The Temporal server for the workflows.
   *
   * @param plain whether to connect to an external Temporal server without TLS
   * @param cluster empty if the server belongs to the group
   * @param webOrigin address of the web UI, without its secret path; empty if this host does not
   *     serve it
   */
  public record Temporal(
      String address,
      String namespace,
      Boolean plain,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ExternalTemporalCluster> cluster,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> webOrigin) {
    public Temporal {
      plain = plain != null && plain;
      cluster = cluster == null ? Optional.empty() : cluster;
      webOrigin = webOrigin == null ? Optional.empty() : webOrigin;
    }
  }

  /**
   * A Temporal cluster whose certificates come from another CA.
   *
   * @param name the host name in the cluster's certificate
   * @param caFile PEM of that CA
   * @param payloadKey secret that encrypts the values stored in the cluster; empty for none
   */
  public record ExternalTemporalCluster(
      String name,
      String caFile,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> payloadKey) {
    public ExternalTemporalCluster {
      payloadKey = payloadKey == null ? Optional.empty() : payloadKey;
    }
  }

  /**
   * The disks of an archive's pool.
   *
   * @param paths the mount points that the pool was created with; the pool remembers later changes
   */
  public record PoolDisks(ErasureScheme scheme, List<String> paths) {
    public PoolDisks {
      Objects.requireNonNull(scheme, "scheme");
      paths = List.copyOf(paths);
    }
  }

  /**
   * Limits on memory use and on how much work a crash can lose.
   *
   * @param buffers number of 1 MiB buffers for all image transfers of this process
   * @param durableEveryBytes a receiver makes its progress durable at least once per this many
   *     bytes
   * @param durableEveryMillis a receiver also does so at least once per this many milliseconds
   * @param compressors number of threads that compress a diff at a proxy, with about 3 MiB each;
   *     null means one per processor, at most 4
   */
  public record TransferLimits(
      int buffers, long durableEveryBytes, long durableEveryMillis, Integer compressors) {
    private static final int BUFFERS_MIN = 4;

    /** Buffers are allocated on demand, so an excessive number would only fail under load. */
    private static final int BUFFERS_MAX = 1024;

    private static final int COMPRESSORS_MAX = 16;
    private static final int COMPRESSORS = Math.min(4, Runtime.getRuntime().availableProcessors());

    public static final TransferLimits DEFAULT =
        new TransferLimits(24, 256L << 20, 500, COMPRESSORS);

    public TransferLimits {
      compressors = compressors == null ? Integer.valueOf(COMPRESSORS) : compressors;
      if (compressors < 1 || compressors > COMPRESSORS_MAX)
        throw new IllegalArgumentException(
            "1 to %d compressors, not %d".formatted(COMPRESSORS_MAX, compressors));
      if (buffers < BUFFERS_MIN || buffers > BUFFERS_MAX)
        throw new IllegalArgumentException(
            "the number of buffers must be between %d and %d, not %d"
                .formatted(BUFFERS_MIN, BUFFERS_MAX, buffers));
      if (durableEveryBytes < 1 << 20 || durableEveryMillis < 1)
        throw new IllegalArgumentException(
            "the flush interval must be at least 1 MiB and 1 ms, not %d bytes and %d ms"
                .formatted(durableEveryBytes, durableEveryMillis));
    }
  }

  public ServerConfig {
    Names.requireValid("group", group);
    Names.requireValid("server", name);
    Objects.requireNonNull(role, "role");
    Names.requireValid("host", host);
    Objects.requireNonNull(listen, "listen");
    Objects.requireNonNull(directory, "directory");
    restoreRoots = restoreRoots == null ? List.of() : List.copyOf(restoreRoots);
    volumeRoots = volumeRoots == null ? List.of() : List.copyOf(volumeRoots);
    transfers = transfers == null ? TransferLimits.DEFAULT : transfers;
  }
}
