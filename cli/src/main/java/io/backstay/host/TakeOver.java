package io.backstay.host;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.GroupConnection;
import io.backstay.device.SmallFile;
import io.backstay.group.CatalogCopies;
import io.backstay.group.GroupFile;
import io.backstay.group.GroupOptions;
import io.backstay.group.Hosts;
import io.backstay.group.Layout;
import io.backstay.kit.KeptFile;
import io.backstay.kit.KitKey;
import io.backstay.kit.RecoveryKit;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.server.OperatorKeys;
import io.backstay.supervisor.Group;
import io.backstay.supervisor.LostCatalog;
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
 * A host that joined takes over from the first one, which is lost with its disks (rule N8): it gets
 * the keys and the configuration of the lost servers, which then begin here without their files.
 * Catalog and volumes come back from the copies, as on a machine that was lost alone.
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

  /** Whether the group here was made on another host. */
  public static boolean isPossible(Layout layout) throws IOException {
    return KeptFile.isWhole(layout.groupFile()) && !GroupFile.read(layout).isOfFirstHost();
  }

  /**
   * Takes over, and starts the catalog and this host's own servers.
   *
   * @param key of the kit; the supervisor needs it
   * @return how many files came from the kit
   * @throws RefusedException {@code wrong-state} while the first host works, or if another host
   *     takes over
   */
  public int run(KitKey key, Group.Opening connection, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    GroupFile joined = GroupFile.read(layout);
    requireLost(joined);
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
    if (catalog.look().isPresent()) catalog.replace();
    try {
      processes.up(GroupOptions.DEFAULT, connection, say);
    } catch (RefusedException e) {
      if (e.refusal().code() != RefusalCode.CORRUPT) throw e;
    }
  }

  /** The group's file is written last, so that what was interrupted is done again. */
  private int convert(GroupFile joined, GroupFile lost, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    GroupFile here = lost.on(joined);
    say.accept("this host takes over from " + joined.catalog().host());
    processes.down(say); // they have to listen to another catalog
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
      // The authority is on this host now.
      Files.deleteIfExists(layout.serverDirectory(server.name()).resolve(OperatorKeys.FILE));
    }
    SmallFile.replace(layout.formerHost(), lost.node().getBytes(StandardCharsets.UTF_8));
    here.write(layout);
    return restored.size() + 1;
  }

  private static void requireLost(GroupFile joined) throws RefusedException {
    String catalog = joined.catalog().address();
    if (!GroupConnection.listens(catalog)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the first host of the group works")
            .attempted("take over from " + joined.catalog().host())
            .found("somebody listens at " + catalog)
            .next("if it is to be replaced, switch it off for good first"));
  }

  /** Directory of the group on the lost host. */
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
    if (name.endsWith(IDENTITY)) content.put("mounted", false); // that disk is gone, too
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
