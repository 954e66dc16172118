package io.backstay.server;

import io.backstay.model.OperatorList;
import io.backstay.seam.Directory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The operators that a server accepts (rule N4). On other hosts than that of the group's authority,
 * it got their keys when its host joined, and later lists are signed by one of them. So nobody can
 * destroy its copies with the authority's key alone. On the host of the authority, all are accepted
 * that it has certified, except those that were removed.
 */
public final class OperatorKeys implements Predicate<String> {
  private static final Logger LOG = LoggerFactory.getLogger(OperatorKeys.class);

  /** One key in each line, as {@link io.backstay.authority.PeerUri#key} describes it. */
  public static final String FILE = "operator-keys";

  /** A line: the authority decides about keys that are not in the file. */
  private static final String ANY = "*";

  /** Begins the line with the key of a removed operator. */
  private static final String REMOVED = "!";

  private static final String VERSION = "version ";

  private final Directory directory;

  /** The lines as they were read last. */
  private volatile List<String> known = List.of(ANY);

  /**
   * @throws IOException if the file exists and cannot be read
   */
  public OperatorKeys(Directory directory) throws IOException {
    this.directory = directory;
    read();
  }

  @Override
  public boolean test(String key) {
    List<String> lines = lines();
    return !lines.contains(REMOVED + key) && (lines.contains(ANY) || lines.contains(key));
  }

  /** The keys of removed operators, each with an exclamation mark. */
  List<String> removed() {
    return lines().stream().filter(line -> line.startsWith(REMOVED)).toList();
  }

  /**
   * If the disk fails or the file is gone, the last lines stay valid. Operators must be able to ask
   * what is wrong, and removed ones must not come back.
   */
  private List<String> lines() {
    try {
      read();
    } catch (IOException e) {
      LOG.debug("the keys of the operators cannot be read: {}", e.getMessage());
    }
    return known;
  }

  private void read() throws IOException {
    if (directory.has(FILE))
      known = new String(directory.read(FILE), StandardCharsets.US_ASCII).lines().toList();
  }

  /** Uses the list, unless it is older than the present one. */
  void follow(OperatorList list) throws IOException {
    List<String> before = lines();
    boolean isOld =
        before.stream()
            .filter(line -> line.startsWith(VERSION))
            .anyMatch(line -> Long.parseLong(line.substring(VERSION.length())) >= list.version());
    if (isOld) return;
    List<String> next = linesOf(list);
    if (before.contains(ANY)) next.add(ANY);
    write(next);
  }

  /** The content of the file for a server on another host than that of the authority. */
  public static List<String> linesOf(OperatorList list) {
    List<String> lines = new ArrayList<>(List.of(VERSION + list.version()));
    lines.addAll(list.keys());
    list.removed().forEach(key -> lines.add(REMOVED + key));
    return lines;
  }

  public void write(Collection<String> lines) throws IOException {
    directory.publish(FILE, String.join("\n", lines).getBytes(StandardCharsets.US_ASCII));
    known = List.copyOf(lines);
  }
}
