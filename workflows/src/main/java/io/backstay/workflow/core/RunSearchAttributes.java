package io.backstay.workflow.core;

import io.temporal.common.SearchAttributeKey;
import java.util.List;

/** The search attributes of runs in Temporal. */
public final class RunSearchAttributes {
  public static final SearchAttributeKey<String> VOLUME =
      SearchAttributeKey.forKeyword("BackstayVolume");
  public static final SearchAttributeKey<String> SERVER =
      SearchAttributeKey.forKeyword("BackstayServer");

  /** Name of the memo field with the volume. Memo fields need no registration. */
  public static final String MEMO_VOLUME = "volume";

  /** Name of the memo field with the first plan of a run that was started again. */
  public static final String MEMO_PLAN = "plan";

  /** Name of the memo field that marks a child run which outlives its parent. */
  public static final String MEMO_INDEPENDENT = "independent";

  /** The search attributes that the worker registers when it starts. */
  public static final List<SearchAttributeKey<String>> ALL = List.of(VOLUME, SERVER);

  private RunSearchAttributes() {}
}
