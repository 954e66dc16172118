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

  private final int inYaml;
  private final int inLog;

  NodeRole(int inYaml, int inLog) {
    this.inYaml = inYaml;
    this.inLog = inLog;
  }

  int inYaml() {
    return inYaml;
  }

  int inLog() {
    return inLog;
  }

  static Optional<NodeRole> ofYaml(String number) {
    return Arrays.stream(values())
        .filter(role -> Integer.toString(role.inYaml).equals(number))
        .findFirst();
  }

  static Optional<NodeRole> ofLog(int number) {
    return Arrays.stream(values()).filter(role -> role.inLog == number).findFirst();
  }
}
