package io.backstay.dqlite;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Reads and writes {@code cluster.yaml} (a list of nodes) and {@code info.yaml} (one node). Both
 * use a small subset of YAML. Anything outside that subset is rejected with its line number.
 *
 * <pre>
 * - Address: 10.0.0.1:9001
 *   ID: 3297041220608546238
 *   Role: 0
 * </pre>
 */
public final class MembersYaml {
  private static final String ADDRESS = "address";
  private static final String ID = "id";
  private static final String ROLE = "role";

  private MembersYaml() {}

  /**
   * Reads all nodes in the text.
   *
   * @throws DamagedFileException with the number of the invalid line
   */
  public static List<ClusterMember> parse(String yaml) throws DamagedFileException {
    List<Map<String, String>> nodes = new ArrayList<>();
    int number = 0;
    for (String line : yaml.lines().toList()) {
      number++;
      String text = line.replaceFirst("(^|\\s)#.*", "").strip();
      if (text.isEmpty() || text.equals("---") || text.equals("[]")) continue;
      boolean begins = text.startsWith("- ");
      if (begins || nodes.isEmpty()) nodes.add(new LinkedHashMap<>());
      field(begins ? text.substring(2).strip() : text, number, nodes.getLast());
    }
    List<ClusterMember> members = new ArrayList<>();
    for (Map<String, String> node : nodes) members.add(member(node));
    return members;
  }

  private static void field(String text, int line, Map<String, String> node)
      throws DamagedFileException {
    int colon = text.indexOf(": ");
    String name = colon < 0 ? text : text.substring(0, colon).toLowerCase(Locale.ROOT);
    if (colon < 0 || !List.of(ADDRESS, ID, ROLE).contains(name))
      throw new DamagedFileException(
          "line %d is '%s'; expected Address, ID or Role".formatted(line, text));
    String value = text.substring(colon + 2).strip().replaceAll("^([\"'])(.*)\\1$", "$2");
    if (node.put(name, value) != null)
      throw new DamagedFileException(
          "line %d contains a second %s for the same node; each node must begin with '- '"
              .formatted(line, name));
  }

  private static ClusterMember member(Map<String, String> node) throws DamagedFileException {
    String id = node.getOrDefault(ID, "0");
    String role = node.getOrDefault(ROLE, "0");
    try {
      return new ClusterMember(
          Long.parseUnsignedLong(id),
          node.getOrDefault(ADDRESS, ""),
          NodeRole.fromYamlCode(role)
              .orElseThrow(() ->
                  new DamagedFileException(
                      "the role of %s is '%s'; expected 0 (voter), 1 (stand-by) or 2 (spare)"
                          .formatted(node.get(ADDRESS), role))));
    } catch (NumberFormatException e) {
      throw new DamagedFileException(
          "the ID of %s is '%s', not a number".formatted(node.get(ADDRESS), id));
    } catch (IllegalArgumentException e) {
      throw new DamagedFileException(e.getMessage());
    }
  }

  /** Writes a list in the format of {@code cluster.yaml}. */
  public static String formatList(List<ClusterMember> members) {
    StringBuilder yaml = new StringBuilder();
    for (ClusterMember member : members) yaml.append(fields(member, "- ", "  "));
    return yaml.toString();
  }

  static String formatMember(ClusterMember member) {
    return fields(member, "", "");
  }

  private static String fields(ClusterMember member, String first, String next) {
    return "%sAddress: %s\n%sID: %s\n%sRole: %d\n"
        .formatted(first, member.address(), next, member.idText(), next, member.role().yamlCode());
  }
}
