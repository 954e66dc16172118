package io.backstay.gateway.auth;

import io.backstay.client.console.TokenCodec;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.wire.Cbor;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.concurrent.Semaphore;

/**
 * Keeps forged links and tokens from taking every processor. Checking a signature takes
 * milliseconds, so strangers are checked one at a time. A token that was valid at its last use is
 * checked just as fully, but does not wait for them.
 */
final class SignatureCheckThrottle {
  private static final int WAITING_MAX = 64;
  private static final int KNOWN_MAX = 4096;

  private final Semaphore queueSlots = new Semaphore(WAITING_MAX);
  private final Semaphore permit = new Semaphore(1, true);

  /** Hashes of the tokens that were valid at their last use, least recently used first. */
  private final SequencedSet<String> known = new LinkedHashSet<>();

  interface VerifyAction<T> {
    T run() throws BackstayException;
  }

  /**
   * @throws BackstayException {@code busy}, or the check's own refusal
   */
  <T> T runThrottled(VerifyAction<T> verifyAction) throws BackstayException {
    if (!queueSlots.tryAcquire())
      throw ErrorCode.BUSY
          .exception("too many links and tokens are waiting to be checked")
          .next("try again; if this lasts, find out who floods the console with requests");
    permit.acquireUninterruptibly();
    try {
      return verifyAction.run();
    } finally {
      permit.release();
      queueSlots.release();
    }
  }

  /** Like {@link #runThrottled}, but at once if the token is known. */
  <T> T runThrottledUnlessKnown(TokenCodec.BearerToken token, VerifyAction<T> verifyAction)
      throws BackstayException {
    String hash = Cbor.hash(token.encode());
    try {
      T result = isKnown(hash) ? verifyAction.run() : runThrottled(verifyAction);
      remember(hash);
      return result;
    } catch (BackstayException e) {
      forget(hash);
      throw e;
    }
  }

  void markKnown(TokenCodec.BearerToken token) {
    remember(Cbor.hash(token.encode()));
  }

  private synchronized boolean isKnown(String hash) {
    return known.contains(hash);
  }

  private synchronized void remember(String hash) {
    known.addLast(hash);
    if (known.size() > KNOWN_MAX) known.removeFirst();
  }

  private synchronized void forget(String hash) {
    known.remove(hash);
  }
}
