package io.backstay.model;

import java.util.Objects;

/** Carries a {@link Refusal} from inside a conversation to the code that sends it as the reply. */
public final class RefusedException extends Exception implements Explained {
  private static final long serialVersionUID = 1L;
  private final transient Refusal refusal;

  public RefusedException(Refusal refusal) {
    super(refusal.message());
    this.refusal = Objects.requireNonNull(refusal, "refusal");
  }

  public RefusedException(RefusalCode code, String message) {
    this(Refusal.of(code, message));
  }

  @Override
  public Refusal refusal() {
    return refusal;
  }
}
