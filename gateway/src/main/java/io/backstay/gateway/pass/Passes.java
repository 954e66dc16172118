package io.backstay.gateway.pass;

import io.backstay.authority.Authority;
import io.backstay.client.connection.Connection;
import io.backstay.client.console.PassText;
import io.backstay.model.Bytes;
import io.backstay.model.Pass;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Revocations;
import io.backstay.model.Signed;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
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
 * Signs users in and out, and verifies their tokens (rule W2). Verification uses only the last
 * known records, so the console keeps working while the catalog is down.
 */
public final class Passes implements AutoCloseable {
  private static final int CERTIFICATES_MAX = 16;

  /** Limits the sign-ins and sign-outs that are remembered while the catalog is unreachable. */
  private static final int PENDING_MAX = 256;

  private static final Duration CATALOG_WAIT = Duration.ofSeconds(3);
  private static final Duration RETRY_EVERY = Duration.ofSeconds(10);
  private static final Logger LOG = LoggerFactory.getLogger(Passes.class);

  private final Authority authority;
  private final Receipts receipts;
  private final Connection connection;
  private final Supplier<Optional<CatalogView>> catalog;
  private final Time time;
  private final Strangers strangers = new Strangers();

  /** Signing certificates of operators who have recently made a link, newest first. */
  private final SequencedSet<Bytes> certificates = new LinkedHashSet<>();

  /** Commands that the catalog has yet to answer, oldest first. */
  private final SequencedSet<Command> pending = new LinkedHashSet<>();

  /** Sign-outs at this gateway, which take effect here before the catalog publishes them. */
  private Revocations signedOut = Revocations.NONE;

  private Optional<PeriodicTask> retries = Optional.empty();

  /** Used only by the retry task. */
  private List<Command> overdue = List.of();

  /**
   * A verified pass.
   *
   * @param signed to be forwarded to the server that acts on the pass
   */
  public record Holder(Pass pass, Signed signed) {}

  public Passes(
      Authority authority,
      KeyPair key,
      Connection connection,
      Supplier<Optional<CatalogView>> catalog,
      Time time) {
    this.authority = authority;
    this.receipts = new Receipts(key);
    this.connection = connection;
    this.catalog = catalog;
    this.time = time;
  }

  /** Prepares for a link that was signed with this certificate. */
  public synchronized void expect(Bytes certificate) {
    certificates.addFirst(certificate);
    if (certificates.size() > CERTIFICATES_MAX) certificates.removeLast();
  }

  /**
   * Exchanges a link for a token. Only the catalog can tell whether another gateway has already
   * done so; while it is unreachable, only the link's time limit applies.
   *
   * @throws RefusedException {@code not-authorised}, {@code busy}
   */
  public PassText.Token exchange(String text) throws RefusedException, InterruptedException {
    PassText.Link link = PassText.Link.parse(text);
    Holder holder = strangers.inTurn(() -> signerOf(link));
    Pass pass = holder.pass();
    requireValid(pass);
    if (pass.use() != Pass.Use.LINK) throw pass.refused("this is a token, not a link", "");
    if (time.now().isAfter(pass.issued().plus(Pass.LINK_VALID_FOR)))
      throw pass.refused("the link has expired", "a link must be opened within 5 minutes");
    Command record = new Command.RecordPass(holder.signed());
    Optional<RefusalCode> refused =
        addPending(record) ? deliver(record) : Optional.of(RefusalCode.ALREADY_EXISTS);
    if (refused.equals(Optional.of(RefusalCode.ALREADY_EXISTS))) {
      LOG.warn("the link of {} was opened a second time", pass.holder());
      throw pass.refused(
          "the link has already been used",
          "a link works only once. If you did not open it, run: backstay group token revoke "
              + pass.id());
    }
    if (refused.equals(Optional.of(RefusalCode.NOT_AUTHORISED)))
      throw pass.refused("the catalog does not accept the pass", "it may have been revoked");
    LOG.info("{} signed in", pass.holder());
    PassText.Token token =
        new PassText.Token(holder.signed(), Optional.of(receipts.sign(holder.signed())));
    strangers.welcome(token);
    return token;
  }

  private Holder signerOf(PassText.Link link) throws RefusedException {
    List<Bytes> known;
    synchronized (this) {
      known = List.copyOf(certificates);
    }
    for (Bytes certificate : known) {
      Signed signed = new Signed(link.content(), link.signature(), certificate);
      try {
        return new Holder(authority.verifyPass(signed), signed);
      } catch (RefusedException e) {
        LOG.debug("a link does not match a certificate: {}", e.refusal().message());
      }
    }
    throw invalid(
        "the link is not valid",
        "no operator has signed it, or the gateway has restarted since it was made");
  }

  /**
   * Checks a token's signatures, its expiry and revocation, but not its rights.
   *
   * @throws RefusedException {@code not-authorised}, {@code busy}; {@code unreachable} if this
   *     gateway has never seen the catalog
   */
  public Holder verify(PassText.Token token) throws RefusedException {
    return strangers.check(token, () -> holderOf(token));
  }

  private Holder holderOf(PassText.Token token) throws RefusedException {
    Pass pass;
    try {
      pass = authority.verifyPass(token.pass());
    } catch (RefusedException e) {
      // The details would describe the group to a stranger.
      throw invalid(
          "the token is not valid", "it was not signed by a current operator of this group");
    }
    CatalogView view = requireValid(pass);
    if (pass.use() == Pass.Use.LINK
        && token.receipt().filter(one -> receipts.isValid(one, token.pass(), view)).isEmpty())
      throw invalid("the token is not valid", "no current gateway of this group has issued it");
    return new Holder(pass, token.pass());
  }

  private CatalogView requireValid(Pass pass) throws RefusedException {
    CatalogView view =
        catalog
            .get()
            .orElseThrow(() ->
                new RefusedException(
                    Refusal.of(
                            RefusalCode.UNREACHABLE,
                            "this gateway cannot check passes until it has reached the catalog")
                        .next("to check the servers: backstay status")));
    pass.requireValid(view.revocations(), time.now());
    synchronized (this) {
      pass.requireValid(signedOut, time.now());
    }
    return view;
  }

  /** Ends a pass: here at once, and at all other servers through the catalog. */
  public void signOut(Holder holder) throws InterruptedException {
    Pass pass = holder.pass();
    synchronized (this) {
      signedOut =
          signedOut.with(new Revocations.Revoked(pass.id(), pass.issued(), pass.end()), time.now());
    }
    LOG.info("{} signed out", pass.holder());
    Command end = new Command.EndPass(holder.signed());
    addPending(end);
    deliver(end);
  }

  private synchronized boolean addPending(Command command) {
    if (pending.size() >= PENDING_MAX) pending.removeFirst();
    return pending.add(command);
  }

  /** Waits briefly for the catalog, and returns the code of its refusal, if any. */
  private Optional<RefusalCode> deliver(Command command) throws InterruptedException {
    AtomicReference<Optional<RefusalCode>> refused = new AtomicReference<>(Optional.empty());
    time.forkAll("tell the catalog", List.of(() -> refused.set(send(command)))).await(CATALOG_WAIT);
    return refused.get();
  }

  private Optional<RefusalCode> send(Command command) {
    try {
      Optional<RefusalCode> refused =
          connection.servers().call(Servers.CATALOG, command) instanceof Reply.Refused no
              ? Optional.of(no.refusal().code())
              : Optional.empty();
      if (refused.filter(code -> code.advice() == RefusalCode.Advice.RETRY).isEmpty())
        synchronized (this) {
          pending.remove(command);
        }
      return refused;
    } catch (IOException e) {
      return Optional.of(RefusalCode.UNREACHABLE);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  /** Starts to retry the commands that the catalog has missed. */
  public void start() {
    retries =
        Optional.of(
            new PeriodicTask(time, "store passes in the catalog", RETRY_EVERY, this::retry)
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

  private static RefusedException invalid(String message, String found) {
    return new RefusedException(
        Refusal.of(RefusalCode.NOT_AUTHORISED, message)
            .found(found)
            .next("get a new link: backstay console"));
  }

  @Override
  public void close() {
    retries.ifPresent(PeriodicTask::cancel);
  }
}
