package io.backstay.host.join;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.device.AtomicFiles;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.KitSourceFile;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.host.supervisor.CatalogLossHandler;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.server.OperatorKeyStore;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Lets a joined host take over when the first host and its disks are lost. This host receives the
 * lost servers' keys and configuration, and starts those servers without their data. The catalog
 * and volumes are recovered from their copies, as when a standalone host is lost.
 */
public final class FirstHostTakeover {
  private static final String GROUP = "group.json";
  private static final String CONFIGS = "configs/";
  private static final String IDENTITY = ".identity";

  private final GroupLayout layout;
  private final GroupController processes;
  private final RecoveryKit kit;
  private final Env env;

  public FirstHostTakeover(
      GroupLayout layout, GroupController processes, RecoveryKit kit, Env env) {
    this.env = env;
    this.layout = layout;
    this.processes = processes;
    this.kit = kit;
  }

  /** Whether this host joined a group that was created on another host. */
  public static boolean isPossible(GroupLayout layout) throws IOException {
    return KitSourceFile.isIntact(layout.groupFile())
        && !GroupConfigFile.read(layout).isFirstHost();
  }

  /**
   * Takes over, and starts the catalog and this host's own servers.
   *
   * @param key the kit's key, which the supervisor needs
   * @return how many files came from the kit
   * @throws BackstayException {@code wrong-state} while the first host is running, or if another
   *     host is taking over
   */
  public int run(KitKey key, GroupController.Connector connection, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    GroupConfigFile joined = GroupConfigFile.read(layout);
    requireFirstHostLost(joined);
    requireNoNode(joined);
    GroupConfigFile lost =
        Cbor.jsonMapper().readValue(kit.files().get(GROUP), GroupConfigFile.class);
    try (var _ = claim(joined, lost)) {
      int files = convert(joined, lost, onProgress);
      key.write(layout.directory());
      start(connection, onProgress);
      return files;
    }
  }

  private TakeoverLock claim(GroupConfigFile joined, GroupConfigFile lost)
      throws IOException, InterruptedException, BackstayException {
    String own = joined.hosts().orElseThrow().address();
    Set<String> others = new TreeSet<>();
    for (CatalogCopyFinder.StoredCopy copy :
        new CatalogCopyFinder(layout, joined.group()).newest().stream().toList())
      copy.copy().records().servers().forEach(server -> others.add(server.addressHost()));
    others.removeAll(List.of(own, joined.firstHostCatalogNode().addressHost()));
    int port = lost.hosts().orElseThrow().invitationPort();
    return TakeoverLock.acquire(
        own, others, port, GroupConfigFile.parsePort(joined.firstHostCatalogNode().address()), env);
  }

  /** The other lost servers start only when an operator confirms that their files are gone. */
  private void start(GroupController.Connector connection, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    CatalogLossHandler catalog = new CatalogLossHandler(layout, GroupConfigFile.read(layout));
    if (catalog.detectLossIfStopped().isPresent() || catalog.exportLocalState(env.now()).isEmpty())
      catalog.beginHistoryFromNewestCopy();
    try {
      processes.up(GroupStartOptions.DEFAULT, connection, onProgress);
    } catch (BackstayException e) {
      if (e.error().code() != ErrorCode.CORRUPT) throw e;
    }
  }

  /** The group file is written last, so that an interrupted conversion is redone. */
  private int convert(GroupConfigFile joined, GroupConfigFile lost, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    GroupConfigFile here = lost.takenOverBy(joined);
    onProgress.accept(
        "this host is taking over from " + joined.firstHostCatalogNode().addressHost());
    processes.down(onProgress); // the servers must switch to a different catalog
    List<String> missing =
        kit.files().keySet().stream()
            .filter(name ->
                !name.equals(GROUP) && !KitSourceFile.isIntact(layout.directory().resolve(name)))
            .toList();
    List<String> restored = kit.restore(layout.directory(), missing);
    String former = formerDirectory(lost);
    for (String name : restored) if (name.startsWith(CONFIGS)) adapt(name, former, here);
    for (ServerRecord server : joined.servers()) {
      adapt(CONFIGS + server.name() + ".json", "", here);
      // The certificate authority is now on this host.
      Files.deleteIfExists(layout.serverDirectory(server.name()).resolve(OperatorKeyStore.FILE));
    }
    AtomicFiles.replace(layout.formerHostNameFile(), lost.host().getBytes(StandardCharsets.UTF_8));
    here.write(layout);
    return restored.size() + 1;
  }

  static void requireFirstHostLost(GroupConfigFile joined) throws BackstayException {
    String catalog = joined.firstHostCatalogNode().address();
    if (!GroupConnection.isListening(catalog)) return;
    throw ErrorCode.WRONG_STATE
        .exception("the first host of the group is still running")
        .attempted("take over from " + joined.firstHostCatalogNode().addressHost())
        .found("a process is listening at " + catalog)
        .next("to replace that host, shut it down permanently first");
  }

  /** A node has a newer state than any copy, and the others may still have a leader. */
  private void requireNoNode(GroupConfigFile joined) throws IOException, BackstayException {
    for (CatalogCopyFinder.StoredCopy copy :
        new CatalogCopyFinder(layout, joined.group()).newest().stream().toList())
      for (ServerRecord node : copy.copy().records().membership().catalogNodes())
        if (!node.name().equals(joined.firstHostCatalogNode().name())
            && GroupConnection.isListening(node.address()))
          throw ErrorCode.WRONG_STATE
              .exception("a host with a catalog node is still running")
              .attempted("take over from " + joined.firstHostCatalogNode().addressHost())
              .found("%s answers at %s".formatted(node.name(), node.address()))
              .next("ssh %s backstay kit restore".formatted(node.addressHost()));
  }

  private String formerDirectory(GroupConfigFile lost) throws IOException {
    JsonNode catalog =
        Cbor.jsonMapper()
            .readTree(kit.files().get(CONFIGS + lost.firstHostCatalogNode().name() + ".json"));
    return GroupLayout.findByServerDirectory(catalog.path("directory").asText())
        .orElseThrow()
        .directory()
        .toString();
  }

  private void adapt(String name, String former, GroupConfigFile here) throws IOException {
    Path file = layout.directory().resolve(name);
    String text = Files.readString(file);
    if (!former.isEmpty()) text = text.replace(former, layout.directory().toString());
    ObjectNode content = (ObjectNode) Cbor.jsonMapper().readTree(text);
    if (name.endsWith(IDENTITY))
      content.put("mounted", false); // the server's disk was lost with the host
    Optional<ServerRecord> server =
        here.servers().stream()
            .filter(record -> name.equals(CONFIGS + record.name() + ".json"))
            .findFirst();
    if (server.isPresent()) {
      HostNetworkConfig hosts = here.hosts().orElseThrow();
      content.put("host", here.host());
      content.put("listen", hosts.listenAddress(server.get().address()));
      content.put("catalog", here.firstHostCatalogNode().address());
    }
    AtomicFiles.replace(
        file,
        Cbor.jsonMapper()
            .writerWithDefaultPrettyPrinter()
            .writeValueAsString(content)
            .getBytes(StandardCharsets.UTF_8));
  }
}
