package io.backstay.server;

import io.backstay.model.OperatorList;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The operators that a server accepts. Except on the CA's host, a server receives the operators'
 * keys when its host joins the group. Later lists must be signed by one of those operators. The
 * CA's key alone is therefore not enough to destroy that server's backups. On the CA's host, every
 * operator that the CA has certified is accepted unless removed.
 */
public final class OperatorKeyStore implements Predicate<String> {
  private static final Logger LOG = LoggerFactory.getLogger(OperatorKeyStore.class);

  /** One key per line, in the format of {@link io.backstay.authority.PeerUri#keyHash}. */
  public static final String FILE = "operator-keys";

  /** Wildcard line: keys that are not in the file are accepted if the CA certified them. */
  private static final String ANY = "*";

  /** Prefix that marks the key of a removed operator. */
  private static final String REMOVED = "!";

  private static final String VERSION = "version ";

  private final Directory directory;

  /** The lines from the last successful read. */
  private volatile List<String> known = List.of(ANY);

  /**
   * @throws IOException if the file exists and cannot be read
   */
  public OperatorKeyStore(Directory directory) throws IOException {
    this.directory = directory;
    read();
  }

  @Override
  public boolean test(String key) {
    List<String> lines = lines();
    return !lines.contains(REMOVED + key) && (lines.contains(ANY) || lines.contains(key));
  }

  /** The number of listed operators, each of whom has two keys. At least 1. */
  int operatorCount() {
    return Math.max(
        1, (int) lines().stream().filter(line -> line.matches("\\p{XDigit}+")).count() / 2);
  }

  /** The keys of removed operators, each prefixed with an exclamation mark. */
  List<String> removedKeys() {
    return lines().stream().filter(line -> line.startsWith(REMOVED)).toList();
  }

  /**
   * If the disk fails or the file is gone, the last lines read stay in effect: operators must still
   * be able to diagnose the problem, and removed operators must stay locked out.
   */
  private List<String> lines() {
    try {
      read();
    } catch (IOException e) {
      LOG.debug("cannot read the operator keys: {}", e.getMessage());
    }
    return known;
  }

  private void read() throws IOException {
    if (directory.exists(FILE))
      known = new String(directory.read(FILE), StandardCharsets.US_ASCII).lines().toList();
  }

  /** Adopts the given list unless it is older than the current list. */
  void updateIfNewer(OperatorList list) throws IOException {
    List<String> before = lines();
    boolean isOld =
        before.stream()
            .filter(line -> line.startsWith(VERSION))
            .anyMatch(line -> Long.parseLong(line.substring(VERSION.length())) >= list.version());
    if (isOld) return;
    List<String> next = toKeyFileLines(list);
    if (before.contains(ANY)) next.add(ANY);
    write(next);
  }

  /** The file content for a server that is not on the CA's host. */
  public static List<String> toKeyFileLines(OperatorList list) {
    List<String> lines = new ArrayList<>(List.of(VERSION + list.version()));
    lines.addAll(list.keys());
    list.removed().forEach(key -> lines.add(REMOVED + key));
    return lines;
  }

  public void write(Collection<String> lines) throws IOException {
    directory.writeAtomically(FILE, String.join("\n", lines).getBytes(StandardCharsets.US_ASCII));
    known = List.copyOf(lines);
  }
}
