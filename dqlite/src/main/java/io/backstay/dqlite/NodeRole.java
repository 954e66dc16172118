package io.backstay.dqlite;

import java.util.Arrays;
import java.util.Optional;

/** The role of a node in the cluster. YAML files and the log use different numbers for it. */
public enum NodeRole {
  /** Has a vote and the data. */
  VOTER(0, 1),
  /** Has the data, but no vote. */
  STAND_BY(1, 0),
  /** Has neither a vote nor the data. */
  SPARE(2, 2);

  private final int yamlCode;
  private final int logCode;

  NodeRole(int yamlCode, int logCode) {
    this.yamlCode = yamlCode;
    this.logCode = logCode;
  }

  int yamlCode() {
    return yamlCode;
  }

  int logCode() {
    return logCode;
  }

  static Optional<NodeRole> fromYamlCode(String number) {
    return Arrays.stream(values())
        .filter(role -> Integer.toString(role.yamlCode).equals(number))
        .findFirst();
  }

  static Optional<NodeRole> fromLogCode(int number) {
    return Arrays.stream(values()).filter(role -> role.logCode == number).findFirst();
  }
}
