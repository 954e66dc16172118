package io.backstay.gateway.auth;

import io.backstay.authority.SignatureVerifier;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.console.TokenCodec;
import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.RevocationList;
import io.backstay.model.SignedContent;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.security.KeyPair;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Signs users in and out, and verifies their tokens. Verification uses only the last known records,
 * so the console keeps working while the catalog is down.
 */
public final class Authenticator implements AutoCloseable {
  private static final int CERTIFICATES_MAX = 16;

  /** Limits the sign-ins and sign-outs that are remembered while the catalog is unreachable. */
  private static final int PENDING_MAX = 256;

  private static final Duration CATALOG_WAIT = Duration.ofSeconds(3);
  private static final Duration RETRY_INTERVAL = Duration.ofSeconds(10);
  private static final Logger LOG = LoggerFactory.getLogger(Authenticator.class);

  private final SignatureVerifier signatureVerifier;
  private final LoginReceiptSigner receipts;
  private final ClientConnection connection;
  private final Supplier<Optional<CatalogView>> catalog;
  private final Env env;
  private final SignatureCheckThrottle throttle = new SignatureCheckThrottle();

  /** Signing certificates of operators who have recently made a link, newest first. */
  private final SequencedSet<Bytes> certificates = new LinkedHashSet<>();

  /** Commands that the catalog has yet to answer, oldest first. */
  private final SequencedSet<Command> pending = new LinkedHashSet<>();

  /** Sign-outs at this gateway, which take effect here before the catalog publishes them. */
  private RevocationList signedOut = RevocationList.NONE;

  private Optional<PeriodicTask> retries = Optional.empty();

  /** Used only by the retry task. */
  private List<Command> overdue = List.of();

  /**
   * A verified token.
   *
   * @param signed to be forwarded to the server that acts on the token
   */
  public record VerifiedToken(AccessToken claims, SignedContent signed) {}

  public Authenticator(
      SignatureVerifier signatureVerifier,
      KeyPair key,
      ClientConnection connection,
      Supplier<Optional<CatalogView>> catalog,
      Env env) {
    this.signatureVerifier = signatureVerifier;
    this.receipts = new LoginReceiptSigner(key);
    this.connection = connection;
    this.catalog = catalog;
    this.env = env;
  }

  /** Prepares for a link that was signed with this certificate. */
  public synchronized void registerLinkSigner(Bytes certificate) {
    certificates.addFirst(certificate);
    if (certificates.size() > CERTIFICATES_MAX) certificates.removeLast();
  }

  /**
   * Exchanges a link for a token. Only the catalog can tell whether another gateway has already
   * done so; while it is unreachable, only the link's time limit applies.
   *
   * @throws BackstayException {@code not-authorised}, {@code busy}
   */
  public TokenCodec.BearerToken redeemLink(String text)
      throws BackstayException, InterruptedException {
    TokenCodec.LinkToken link = TokenCodec.LinkToken.parse(text);
    VerifiedToken verified = throttle.runThrottled(() -> signerOf(link));
    AccessToken accessToken = verified.claims();
    requireValid(accessToken);
    if (accessToken.use() != AccessToken.DeliveryMethod.LINK)
      throw accessToken.accessDeniedError("this is a token, not a link", "");
    if (env.now().isAfter(accessToken.issued().plus(AccessToken.LINK_VALID_FOR)))
      throw accessToken.accessDeniedError(
          "the link has expired", "a link must be opened within 5 minutes");
    Command record = new Command.RegisterToken(verified.signed());
    Optional<ErrorCode> refused =
        addPending(record) ? deliver(record) : Optional.of(ErrorCode.ALREADY_EXISTS);
    if (refused.equals(Optional.of(ErrorCode.ALREADY_EXISTS))) {
      LOG.warn("the link of {} was opened a second time", accessToken.displayName());
      throw accessToken.accessDeniedError(
          "the link has already been used",
          "a link works only once. If you did not open it, run: backstay group token revoke "
              + accessToken.id());
    }
    if (refused.equals(Optional.of(ErrorCode.NOT_AUTHORISED)))
      throw accessToken.accessDeniedError(
          "the catalog does not accept the token", "it may have been revoked");
    LOG.info("{} signed in", accessToken.displayName());
    TokenCodec.BearerToken token =
        new TokenCodec.BearerToken(
            verified.signed(), Optional.of(receipts.sign(verified.signed())));
    throttle.markKnown(token);
    return token;
  }

  private VerifiedToken signerOf(TokenCodec.LinkToken link) throws BackstayException {
    List<Bytes> known;
    synchronized (this) {
      known = List.copyOf(certificates);
    }
    for (Bytes certificate : known) {
      SignedContent signed = new SignedContent(link.content(), link.signature(), certificate);
      try {
        return new VerifiedToken(signatureVerifier.verifyToken(signed), signed);
      } catch (BackstayException e) {
        LOG.debug("a link does not match a certificate: {}", e.error().message());
      }
    }
    throw invalidTokenError(
        "the link is not valid",
        "no operator has signed it, or the gateway has restarted since it was made");
  }

  /**
   * Checks a token's signatures, its expiry and revocation, but not its rights.
   *
   * @throws BackstayException {@code not-authorised}, {@code busy}; {@code unreachable} if this
   *     gateway has never seen the catalog
   */
  public VerifiedToken verifyToken(TokenCodec.BearerToken token) throws BackstayException {
    return throttle.runThrottledUnlessKnown(token, () -> holderOf(token));
  }

  private VerifiedToken holderOf(TokenCodec.BearerToken token) throws BackstayException {
    AccessToken accessToken;
    try {
      accessToken = signatureVerifier.verifyToken(token.signedToken());
    } catch (BackstayException e) {
      // The details would describe the group to a stranger.
      throw invalidTokenError(
          "the token is not valid", "it was not signed by a current operator of this group");
    }
    CatalogView view = requireValid(accessToken);
    if (accessToken.use() == AccessToken.DeliveryMethod.LINK
        && token
            .receipt()
            .filter(receipt -> receipts.isValid(receipt, token.signedToken(), view))
            .isEmpty())
      throw invalidTokenError(
          "the token is not valid", "no current gateway of this group has issued it");
    return new VerifiedToken(accessToken, token.signedToken());
  }

  private CatalogView requireValid(AccessToken accessToken) throws BackstayException {
    CatalogView view =
        catalog
            .get()
            .orElseThrow(() ->
                ErrorCode.UNREACHABLE
                    .exception("this gateway cannot check passes until it has reached the catalog")
                    .next("to check the servers: backstay status"));
    accessToken.requireValid(view.revocations(), env.now());
    synchronized (this) {
      accessToken.requireValid(signedOut, env.now());
    }
    return view;
  }

  /** Ends a token: here at once, and at all other servers through the catalog. */
  public void signOut(VerifiedToken verified) throws InterruptedException {
    AccessToken accessToken = verified.claims();
    synchronized (this) {
      signedOut =
          signedOut.withRevoked(
              new RevocationList.RevokedToken(
                  accessToken.id(), accessToken.issued(), accessToken.expiry()),
              env.now());
    }
    LOG.info("{} signed out", accessToken.displayName());
    Command end = new Command.SignOut(verified.signed());
    addPending(end);
    deliver(end);
  }

  private synchronized boolean addPending(Command command) {
    if (pending.size() >= PENDING_MAX) pending.removeFirst();
    return pending.add(command);
  }

  /** Waits briefly for the catalog, and returns the code of its refusal, if any. */
  private Optional<ErrorCode> deliver(Command command) throws InterruptedException {
    AtomicReference<Optional<ErrorCode>> refused = new AtomicReference<>(Optional.empty());
    env.startVirtualThreads("tell the catalog", List.of(() -> refused.set(send(command))))
        .await(CATALOG_WAIT);
    return refused.get();
  }

  private Optional<ErrorCode> send(Command command) {
    try {
      Optional<ErrorCode> refused =
          connection.serverRpc().call(ServerRpc.CATALOG, command) instanceof Reply.Refused no
              ? Optional.of(no.error().code())
              : Optional.empty();
      if (refused.filter(code -> code.retryAdvice() == ErrorCode.RetryAdvice.RETRY).isEmpty())
        synchronized (this) {
          pending.remove(command);
        }
      return refused;
    } catch (IOException e) {
      return Optional.of(ErrorCode.UNREACHABLE);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  /** Starts to retry the commands that the catalog has missed. */
  public void startResendingToCatalog() {
    retries =
        Optional.of(
            new PeriodicTask(env, "store tokens in the catalog", RETRY_INTERVAL, this::retry)
                .start());
  }

  /**
   * Sends only commands from before the last pause, so that a first delivery is never overtaken.
   */
  private void retry() {
    for (Command command : pending()) if (overdue.contains(command)) send(command);
    overdue = pending();
  }

  private synchronized List<Command> pending() {
    return List.copyOf(pending);
  }

  private static BackstayException invalidTokenError(String message, String found) {
    return ErrorCode.NOT_AUTHORISED
        .exception(message)
        .found(found)
        .next("get a new link: backstay console");
  }

  @Override
  public void close() {
    retries.ifPresent(PeriodicTask::cancel);
  }
}
