package io.backstay.host.join;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.device.SmallFile;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Hosts;
import io.backstay.host.group.Layout;
import io.backstay.host.kit.KeptFile;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.host.supervisor.Group;
import io.backstay.host.supervisor.LostCatalog;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.server.OperatorKeys;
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
 * Lets a joined host take over when the first host and its disks are lost (rule N8). This host
 * receives the lost servers' keys and configuration, and starts those servers without their data.
 * The catalog and volumes are recovered from their copies, as when a standalone host is lost.
 */
public final class TakeOver {
  private static final String GROUP = "group.json";
  private static final String CONFIGS = "configs/";
  private static final String IDENTITY = ".identity";

  private final Layout layout;
  private final Group processes;
  private final RecoveryKit kit;
  private final Time time;

  public TakeOver(Layout layout, Group processes, RecoveryKit kit, Time time) {
    this.time = time;
    this.layout = layout;
    this.processes = processes;
    this.kit = kit;
  }

  /** Whether this host joined a group that was created on another host. */
  public static boolean isPossible(Layout layout) throws IOException {
    return KeptFile.isWhole(layout.groupFile()) && !GroupFile.read(layout).isOfFirstHost();
  }

  /**
   * Takes over, and starts the catalog and this host's own servers.
   *
   * @param key the kit's key, which the supervisor needs
   * @return how many files came from the kit
   * @throws RefusedException {@code wrong-state} while the first host is running, or if another
   *     host is taking over
   */
  public int run(KitKey key, Group.Opening connection, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    GroupFile joined = GroupFile.read(layout);
    requireLost(joined);
    requireNoNode(joined);
    GroupFile lost = Cbor.json().readValue(kit.files().get(GROUP), GroupFile.class);
    try (var _ = claim(joined, lost)) {
      int files = convert(joined, lost, say);
      key.write(layout.directory());
      start(connection, say);
      return files;
    }
  }

  private TakeOverClaim claim(GroupFile joined, GroupFile lost)
      throws IOException, InterruptedException, RefusedException {
    String own = joined.hosts().orElseThrow().address();
    Set<String> others = new TreeSet<>();
    for (CatalogCopies.Found copy :
        new CatalogCopies(layout, joined.group()).newest().stream().toList())
      copy.copy().records().servers().forEach(server -> others.add(server.host()));
    others.removeAll(List.of(own, joined.catalog().host()));
    int port = lost.hosts().orElseThrow().invitationPort();
    return TakeOverClaim.make(own, others, port, GroupFile.port(joined.catalog().address()), time);
  }

  /** The other lost servers start only when an operator confirms that their files are gone. */
  private void start(Group.Opening connection, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    LostCatalog catalog = new LostCatalog(layout, GroupFile.read(layout));
    if (catalog.look().isPresent() || catalog.ownCopy(time.now()).isEmpty())
      catalog.beginFromNewest();
    try {
      processes.up(GroupOptions.DEFAULT, connection, say);
    } catch (RefusedException e) {
      if (e.refusal().code() != RefusalCode.CORRUPT) throw e;
    }
  }

  /** The group file is written last, so that an interrupted conversion is redone. */
  private int convert(GroupFile joined, GroupFile lost, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    GroupFile here = lost.on(joined);
    say.accept("this host is taking over from " + joined.catalog().host());
    processes.down(say); // the servers must switch to a different catalog
    List<String> missing =
        kit.files().keySet().stream()
            .filter(
                name -> !name.equals(GROUP) && !KeptFile.isWhole(layout.directory().resolve(name)))
            .toList();
    List<String> restored = kit.restore(layout.directory(), missing);
    String former = formerDirectory(lost);
    for (String name : restored) if (name.startsWith(CONFIGS)) adapt(name, former, here);
    for (ServerRecord server : joined.servers()) {
      adapt(CONFIGS + server.name() + ".json", "", here);
      // The certificate authority is now on this host.
      Files.deleteIfExists(layout.serverDirectory(server.name()).resolve(OperatorKeys.FILE));
    }
    SmallFile.replace(layout.formerHost(), lost.node().getBytes(StandardCharsets.UTF_8));
    here.write(layout);
    return restored.size() + 1;
  }

  static void requireLost(GroupFile joined) throws RefusedException {
    String catalog = joined.catalog().address();
    if (!GroupConnection.listens(catalog)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the first host of the group is still running")
            .attempted("take over from " + joined.catalog().host())
            .found("a process is listening at " + catalog)
            .next("to replace that host, shut it down permanently first"));
  }

  /** A node has a newer state than any copy, and the others may still have a leader. */
  private void requireNoNode(GroupFile joined) throws IOException, RefusedException {
    for (CatalogCopies.Found copy :
        new CatalogCopies(layout, joined.group()).newest().stream().toList())
      for (ServerRecord node : copy.copy().records().membership().nodes())
        if (!node.name().equals(joined.catalog().name()) && GroupConnection.listens(node.address()))
          throw new RefusedException(
              Refusal.of(RefusalCode.WRONG_STATE, "a host with a catalog node is still running")
                  .attempted("take over from " + joined.catalog().host())
                  .found("%s answers at %s".formatted(node.name(), node.address()))
                  .next("ssh %s backstay kit restore".formatted(node.host())));
  }

  private String formerDirectory(GroupFile lost) throws IOException {
    JsonNode catalog =
        Cbor.json().readTree(kit.files().get(CONFIGS + lost.catalog().name() + ".json"));
    return Layout.ofServer(catalog.path("directory").asText()).orElseThrow().directory().toString();
  }

  private void adapt(String name, String former, GroupFile here) throws IOException {
    Path file = layout.directory().resolve(name);
    String text = Files.readString(file);
    if (!former.isEmpty()) text = text.replace(former, layout.directory().toString());
    ObjectNode content = (ObjectNode) Cbor.json().readTree(text);
    if (name.endsWith(IDENTITY))
      content.put("mounted", false); // the server's disk was lost with the host
    Optional<ServerRecord> server =
        here.servers().stream()
            .filter(one -> name.equals(CONFIGS + one.name() + ".json"))
            .findFirst();
    if (server.isPresent()) {
      Hosts hosts = here.hosts().orElseThrow();
      content.put("node", here.node());
      content.put("listen", hosts.listening(server.get().address()));
      content.put("catalog", here.catalog().address());
    }
    SmallFile.replace(
        file,
        Cbor.json()
            .writerWithDefaultPrettyPrinter()
            .writeValueAsString(content)
            .getBytes(StandardCharsets.UTF_8));
  }
}
