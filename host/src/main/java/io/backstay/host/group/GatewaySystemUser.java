package io.backstay.host.group;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.device.AtomicFiles;
import io.backstay.model.BackstayException;
import io.backstay.pki.CertificateFiles;
import io.backstay.server.OperatorKeyStore;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.Arrays;
import java.util.List;

/**
 * The system user for the gateways of a packaged group. A gateway faces the network, so unlike
 * {@link ServerSystemUser}, this user cannot even enter the group's directory. Instead, the
 * supervisor keeps copies of the few files that a gateway needs in a second directory with the same
 * layout. The gateway's own directory and its log are there too; the group's directory links to
 * them.
 */
final class GatewaySystemUser {
  static final String NAME = "backstay-gateway";

  private static final Path HOME = Path.of("/var/lib", NAME);

  private static final int COPY_BYTES_MAX = 1 << 20;

  private final GroupLayout layout;

  GatewaySystemUser(GroupLayout layout) {
    this.layout = layout;
  }

  /** Whether the server is a gateway that runs as this user. */
  boolean runsServer(String server) {
    return isLink(
        layout.serverLogDirectory(server), copiedFilesLayout().serverLogDirectory(server));
  }

  /** Whether a gateway could have forged the files in this server's directory. */
  boolean owns(Path serverDirectory) {
    String server = serverDirectory.getFileName().toString();
    return runsServer(server)
        || isLink(serverDirectory, copiedFilesLayout().serverDirectory(server));
  }

  /** The directory that the server's process reads. */
  GroupLayout layoutFor(String server) {
    return runsServer(server) ? copiedFilesLayout() : layout;
  }

  GroupLayout copiedFilesLayout() {
    return new GroupLayout(HOME.resolve(layout.directory().getFileName()));
  }

  private static boolean isLink(Path link, Path target) {
    try {
      return Files.isSymbolicLink(link) && Files.readSymbolicLink(link).equals(target);
    } catch (IOException e) {
      return false;
    }
  }

  /** Makes {@link #runsServer} true for the gateway. */
  void assignGateway(String gateway) throws IOException {
    if (runsServer(gateway)) return;
    remove(layout.serverLogDirectory(gateway));
    Files.createSymbolicLink(
        layout.serverLogDirectory(gateway), copiedFilesLayout().serverLogDirectory(gateway));
  }

  /** Creates whatever the gateway needs to start. */
  void prepare(String gateway) throws IOException {
    GroupLayout copies = copiedFilesLayout();
    Path directory = copies.serverDirectory(gateway);
    Path logs = copies.serverLogDirectory(gateway);
    for (Path entered :
        List.of(
            HOME,
            copies.directory(),
            copies.caDirectory(),
            copies.serverConfigFile(gateway).getParent(),
            copies.serversDirectory(),
            logs.getParent())) share(entered, ServerSystemUser.ENTERED);
    share(copies.certificatesDirectory(), ServerSystemUser.SHARED);
    Path original = layout.serverDirectory(gateway);
    if (!isLink(original, directory)) {
      // Anything found here is left over from an earlier group.
      remove(directory);
      Path operators = original.resolve(OperatorKeyStore.FILE);
      Files.createDirectory(directory);
      if (Files.exists(operators))
        AtomicFiles.replace(
            directory.resolve(OperatorKeyStore.FILE), AtomicFiles.readUntrusted(operators));
      remove(original);
      Files.createSymbolicLink(original, directory);
    }
    for (Path own : List.of(directory, logs))
      ServerSystemUser.setMode(Files.createDirectories(own), ServerSystemUser.OWNER_ONLY);
    ServerSystemUser.chown(NAME, List.of(directory, logs));
    refreshCopiedFiles(gateway);
  }

  /** Updates the copies, because certificates are renewed while the gateway is running. */
  void refreshCopiedFiles(String gateway) throws IOException {
    GroupLayout copies = copiedFilesLayout();
    Path ca = layout.caDirectory().resolve("ca.crt");
    Path certificate = layout.certificatesDirectory().resolve(gateway + ".crt");
    Path key = layout.certificatesDirectory().resolve(gateway + ".key");
    importRenewed(copyOf(certificate), certificate, ca);
    ObjectNode config =
        (ObjectNode)
            Cbor.jsonMapper().readTree(Files.readAllBytes(layout.serverConfigFile(gateway)));
    config.put("directory", copies.serverDirectory(gateway).toString());
    config.put("caFile", write(copyOf(ca), Files.readAllBytes(ca)));
    config.put(
        "certificateFile", write(copyOf(certificate), AtomicFiles.readUntrusted(certificate)));
    config.put("keyFile", write(copyOf(key), AtomicFiles.readUntrusted(key)));
    // The administrator's TLS key is usually readable only by root.
    if (config.path("web").path("tls") instanceof ObjectNode tls)
      for (String field : List.of("certificateFile", "keyFile")) {
        Path copy =
            copies
                .serverConfigFile(gateway)
                .resolveSibling("%s-console-%s.pem".formatted(gateway, field.replace("File", "")));
        Path original = Path.of(tls.path(field).asText());
        // If the file is gone, the gateway reports that itself.
        if (Files.isReadable(original)) tls.put(field, write(copy, Files.readAllBytes(original)));
      }
    write(
        copies.serverConfigFile(gateway),
        Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(config));
  }

  /** On a joined host, the gateway itself receives its renewed certificate. */
  private static void importRenewed(Path copy, Path original, Path ca) throws IOException {
    byte[] renewed = content(copy);
    if (renewed.length == 0 || Arrays.equals(renewed, AtomicFiles.readUntrusted(original))) return;
    try {
      CertificateFiles.installRenewed(original, ca, renewed);
    } catch (BackstayException | IOException e) {
      // The copy is older than the original, or forged. Either way it is replaced.
    }
  }

  private Path copyOf(Path file) {
    return copiedFilesLayout().directory().resolve(layout.directory().relativize(file));
  }

  /** The gateway can replace its copies with anything, such as a pipe or a huge file. */
  private static byte[] content(Path copy) throws IOException {
    if (!Files.isRegularFile(copy, LinkOption.NOFOLLOW_LINKS)) return new byte[0];
    // Opening for writing too never blocks, even if the file has just become a pipe.
    try (FileChannel file =
        FileChannel.open(
            copy, StandardOpenOption.READ, StandardOpenOption.WRITE, LinkOption.NOFOLLOW_LINKS)) {
      ByteBuffer content = ByteBuffer.allocate((int) Math.min(file.size(), COPY_BYTES_MAX));
      if (content.hasRemaining()) file.read(content);
      return content.array();
    }
  }

  private static String write(Path copy, byte[] content) throws IOException {
    if (!Arrays.equals(content(copy), content)) AtomicFiles.replace(copy, content);
    UserPrincipal user =
        copy.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName(NAME);
    Files.getFileAttributeView(copy, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
        .setOwner(user);
    return copy.toString();
  }

  private static void share(Path directory, int mode) throws IOException {
    try {
      ServerSystemUser.setGroupAndMode(Files.createDirectories(directory), NAME, mode);
    } catch (UserPrincipalNotFoundException e) {
      throw new IOException(
          "there is no user %s; to create it: dpkg-reconfigure backstay".formatted(NAME), e);
    }
  }

  /** 'rm' never follows links, even if the directory changes concurrently. */
  private static void remove(Path file) throws IOException {
    ServerSystemUser.run(List.of("rm", "-rf", "--one-file-system", "--", file.toString()));
  }
}
