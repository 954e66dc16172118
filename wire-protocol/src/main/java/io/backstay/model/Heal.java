package io.backstay.model;

/**
 * Archive: find stored data that does not match its checksums, and replace it with data from
 * another archive (rule P19).
 *
 * @param from the other archive's server name
 */
public record Heal(String from) implements Work.Checking {
  public Heal {
    Names.require("server", from);
  }

  @Override
  public OperationKind kind() {
    return OperationKind.HEAL;
  }
}
