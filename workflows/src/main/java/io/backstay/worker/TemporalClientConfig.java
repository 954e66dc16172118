package io.backstay.worker;

import io.backstay.authority.PeerUri;
import io.backstay.model.Role;
import io.grpc.Grpc;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.ClientAuth;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContextBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslProvider;
import io.temporal.serviceclient.WorkflowServiceStubsOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;

/**
 * The address of Temporal, and the certificate for connections to it. All clients of Temporal are
 * created here.
 *
 * @param address host:port of Temporal's frontend
 * @param member certificate of this client; empty for an external Temporal server, which is called
 *     without TLS
 * @param name host name in the certificate of the server
 * @param payloadKey encrypts the payloads that the server stores; empty for no encryption
 */
public record TemporalClientConfig(
    String address, Optional<TlsIdentity> member, String name, Optional<PayloadCipher> payloadKey) {
  /** A host name found only in the certificate of the group's own Temporal server. */
  public static final String SERVER_NAME = "temporal";

  /**
   * The certificate of a group member, and the only authorities that the member trusts. These PEM
   * files are read for each connection, so a renewed certificate needs no restart.
   */
  public record TlsIdentity(Path certificate, Path key, Path authority) {}

  public TemporalClientConfig {
    Objects.requireNonNull(address, "address");
    Objects.requireNonNull(member, "member");
    Objects.requireNonNull(name, "name");
    Objects.requireNonNull(payloadKey, "payloadKey");
  }

  /** The group's own Temporal server. */
  public TemporalClientConfig(String address, Optional<TlsIdentity> member) {
    this(address, member, SERVER_NAME, Optional.empty());
  }

  /** For an external Temporal server, which requires no authentication. */
  public static TemporalClientConfig unauthenticated(String address) {
    return new TemporalClientConfig(address, Optional.empty());
  }

  TemporalClientConfig withPayloadKey(PayloadCipher newKey) {
    return new TemporalClientConfig(address, member, name, Optional.of(newKey));
  }

  /** Options with address and TLS; the caller adds the rest. */
  public WorkflowServiceStubsOptions.Builder stubOptions() {
    return stubOptions(_ -> {});
  }

  WorkflowServiceStubsOptions.Builder stubOptions(Consumer<ManagedChannelBuilder<?>> more) {
    WorkflowServiceStubsOptions.Builder options =
        WorkflowServiceStubsOptions.newBuilder().setTarget(address);
    payloadKey.ifPresent(key -> options.addGrpcClientInterceptor(new EncryptionInterceptor(key)));
    if (member.isEmpty()) return options.setChannelInitializer(more);
    return options
        .setSslContext(
            sslContext(
                SslContextBuilder.forClient().keyManager(new TlsKeyProvider(member.get())),
                member.get().authority()))
        .setChannelInitializer(channel -> more.accept(channel.overrideAuthority(name)));
  }

  /**
   * The owner id stored in the group's namespace. It includes the payload key's id, so a client
   * without that key is refused as a member of another group.
   */
  String ownerId(String group) {
    return payloadKey.map(key -> "%s-encrypted-%s".formatted(group, key.keyId())).orElse(group);
  }

  /** The options for Temporal's own command line. */
  public Map<String, String> cliEnvironment() {
    return member
        .map(value ->
            Map.of(
                "TEMPORAL_TLS_CLIENT_CERT_PATH", value.certificate.toString(),
                "TEMPORAL_TLS_CLIENT_KEY_PATH", value.key.toString(),
                "TEMPORAL_TLS_SERVER_CA_CERT_PATH", value.authority.toString(),
                "TEMPORAL_TLS_SERVER_NAME", name))
        .orElse(Map.of());
  }

  /**
   * An in-process server that accepts only the group's operators and workers, as members.go does.
   *
   * @param port port on the loopback interface
   */
  public static NettyServerBuilder mutualTlsServerBuilder(int port, TlsIdentity server) {
    SslContextBuilder builder =
        SslContextBuilder.forServer(new TlsKeyProvider(server)).clientAuth(ClientAuth.REQUIRE);
    return NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", port))
        .sslContext(sslContext(builder, server.authority()))
        .intercept(new CallerRoleCheck());
  }

  private static final class CallerRoleCheck implements ServerInterceptor {
    @Override
    public <Q, A> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
      if (isAllowed(call.getAttributes().get(Grpc.TRANSPORT_ATTR_SSL_SESSION)))
        return next.startCall(call, headers);
      call.close(Status.PERMISSION_DENIED, new Metadata());
      return new ServerCall.Listener<>() {};
    }

    private static boolean isAllowed(SSLSession session) {
      try {
        Role role = PeerUri.peer((X509Certificate) session.getPeerCertificates()[0]).role();
        return role == Role.OPERATOR || role == Role.WORKER;
      } catch (SSLPeerUnverifiedException | CertificateException e) {
        return false;
      }
    }
  }

  /** Uses the JDK's TLS, because a native library would have to be unpacked first. */
  private static SslContext sslContext(SslContextBuilder builder, Path authority) {
    try {
      return GrpcSslContexts.configure(builder, SslProvider.JDK)
          .trustManager(authority.toFile())
          .build();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
