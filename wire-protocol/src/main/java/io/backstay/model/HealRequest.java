package io.backstay.model;

/**
 * Archive: find stored data that does not match its checksums, and replace it with data from
 * another archive.
 *
 * @param from the other archive's server name
 */
public record HealRequest(String from) implements Work.IntegrityWork {
  public HealRequest {
    Names.requireValid("server", from);
  }

  @Override
  public OperationKind kind() {
    return OperationKind.HEAL;
  }
}
