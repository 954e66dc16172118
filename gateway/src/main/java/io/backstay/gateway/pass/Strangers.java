package io.backstay.gateway.pass;

import io.backstay.client.console.PassText;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.Cbor;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.concurrent.Semaphore;

/**
 * Keeps forged links and tokens from taking every processor (rule U6). Checking a signature takes
 * milliseconds, so strangers are checked one at a time. A token that was valid at its last use is
 * checked just as fully, but does not wait for them.
 */
final class Strangers {
  private static final int WAITING_MAX = 64;
  private static final int KNOWN_MAX = 4096;

  private final Semaphore places = new Semaphore(WAITING_MAX);
  private final Semaphore turn = new Semaphore(1, true);

  /** Hashes of the tokens that were valid at their last use, least recently used first. */
  private final SequencedSet<String> known = new LinkedHashSet<>();

  interface Check<T> {
    T run() throws RefusedException;
  }

  /**
   * @throws RefusedException {@code busy}, or the check's own refusal
   */
  <T> T inTurn(Check<T> check) throws RefusedException {
    if (!places.tryAcquire())
      throw new RefusedException(
          Refusal.of(RefusalCode.BUSY, "too many links and tokens are waiting to be checked")
              .next("try again; if this lasts, find out who floods the console with requests"));
    turn.acquireUninterruptibly();
    try {
      return check.run();
    } finally {
      turn.release();
      places.release();
    }
  }

  /** Like {@link #inTurn}, but at once if the token is known. */
  <T> T check(PassText.Token token, Check<T> check) throws RefusedException {
    String hash = Cbor.hash(token.text());
    try {
      T result = isKnown(hash) ? check.run() : inTurn(check);
      remember(hash);
      return result;
    } catch (RefusedException e) {
      forget(hash);
      throw e;
    }
  }

  void welcome(PassText.Token token) {
    remember(Cbor.hash(token.text()));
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
