package io.backstay.model;

import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The operators of a group. Servers verify that each list is signed by an operator from the
 * previous list.
 *
 * @param version higher than the previous list's
 * @param operators maps each name to the SHA-256 hashes, in hex, of the operator's TLS and signing
 *     public keys
 * @param removed keys that are never accepted again
 */
public record OperatorList(
    String group,
    long version,
    SortedMap<String, List<String>> operators,
    SortedSet<String> removed) {
  public OperatorList {
    Names.requireValid("group", group);
    operators.keySet().forEach(name -> Names.requireValid("operator", name));
    operators = Collections.unmodifiableSortedMap(new TreeMap<>(operators));
    removed = Collections.unmodifiableSortedSet(new TreeSet<>(removed));
  }

  /** The next list, with this operator added. Any previous keys under the same name are removed. */
  public OperatorList withOperator(String name, List<String> keys) {
    SortedMap<String, List<String>> next = new TreeMap<>(withoutOperator(name).operators());
    next.put(name, List.copyOf(keys));
    return new OperatorList(group, version + 1, next, withoutOperator(name).removed());
  }

  public OperatorList withoutOperator(String name) {
    SortedMap<String, List<String>> next = new TreeMap<>(operators);
    SortedSet<String> gone = new TreeSet<>(removed);
    gone.addAll(operators.getOrDefault(name, List.of()));
    next.remove(name);
    return new OperatorList(group, version + 1, next, gone);
  }

  public boolean contains(String name) {
    return operators.containsKey(name);
  }

  /** All keys that are accepted. */
  public Set<String> keys() {
    Set<String> keys = new TreeSet<>();
    operators.values().forEach(keys::addAll);
    return keys;
  }
}
