package io.backstay.workflow.placement;

import io.backstay.policy.ForEachPlan;
import io.backstay.policy.Plan;
import java.util.Map;

/**
 * The copies that a repair makes.
 *
 * @param waiting why volumes get no new copy, by volume
 */
public record NewCopiesPlan(ForEachPlan copies, Map<String, String> waiting) implements Plan {
  @Override
  public Head head() {
    return copies.head();
  }

  @Override
  public String volume() {
    return copies.volume();
  }

  @Override
  public String server() {
    return copies.server();
  }

  @Override
  public String description() {
    return copies.description();
  }
}
