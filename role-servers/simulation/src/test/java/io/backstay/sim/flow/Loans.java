package io.backstay.sim.flow;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.OperationKind;
import io.backstay.nbd.Export;
import io.backstay.seam.Env;
import io.backstay.sim.Engine;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.SimulatedTime;
import io.backstay.sim.SimulationResult;
import io.backstay.sim.StoredRun;
import io.backstay.sim.Violation;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Exports of points, read-only or copy-on-write, concurrent with all other work (rule X8). Each
 * must have the data of its moment in each process of its archive, and its point is held (rule X10)
 * until the export is closed.
 */
final class Loans {
  private static final Duration POLL = Duration.ofSeconds(2);

  /** An archive must serve its exports again within this time after it starts. */
  private static final Duration SERVED_WITHIN = Duration.ofMinutes(2);

  private final SimulatedGroup group;
  private final Engine engine;
  private final FlowScripts scripts;
  private final Promises promises;
  private final Ills ills;
  private final RandomGenerator random;
  private final List<Loan> loans = new ArrayList<>();
  private boolean hurry;

  Loans(SimulatedGroup group, Engine engine, FlowScripts scripts, Promises promises, Ills ills) {
    this.group = group;
    this.engine = engine;
    this.scripts = scripts;
    this.promises = promises;
    this.ills = ills;
    this.random = group.scheduler().splitRandom();
  }

  /** The loan, and the run that opens it. */
  record Opening(Loan loan, StoredRun run) {}

  Opening open(FlowVolume volume, String archive, long gid) {
    Loan loan =
        new Loan(loans.size(), volume, group.server(archive), gid, random.nextInt(3) > 0, ills);
    loans.add(loan);
    StoredRun.Script script =
        scripts.openExport(volume.name(), archive, gid, loan.name(), loan.writable());
    return new Opening(loan, start("export", loan, script));
  }

  private StoredRun start(String what, Loan loan, StoredRun.Script script) {
    return engine.start(
        what + "/" + loan.name() + "/" + engine.runs().size(),
        loan.volume().name(),
        OperationKind.VERIFY,
        script);
  }

  /**
   * Handles the result of opening the export. From now on, the export is used for at most this
   * time.
   *
   * @return whether the export is open
   */
  boolean opened(Opening opening, Duration atMost) {
    Loan loan = opening.loan();
    boolean open = opening.run().outcome().orElseThrow() instanceof SimulationResult.Done;
    if (open) {
      loan.volume().listings().lent(loan.archive().name(), loan.gid());
      group.worldTime().fork("borrowers of " + loan.name(), () -> untilReturned(loan));
    }
    long until = group.scheduler().nanos() + (open ? 1 + random.nextLong(atMost.toNanos()) : 0);
    group.worldTime().fork("end of " + loan.name(), () -> giveBack(loan, open, until));
    return open;
  }

  // ---- using it

  private void untilReturned(Loan loan) {
    Optional<Export> here = Optional.empty();
    try {
      while (!loan.isClosing()) {
        Optional<Export> served = group.export(loan.archive(), loan.name());
        if (served.isPresent() && !served.equals(here)) {
          here = served;
          borrow(loan, served.get());
        }
        if (served.isEmpty() && loan.archive().servesSince(SERVED_WITHIN) && !loan.mayFail())
          throw new Violation("6", loan + " is not served any more");
        group.scheduler().sleep(random.nextLong(POLL.toNanos()) + 1);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Uses the export during one process of its archive. */
  private void borrow(Loan loan, Export export) {
    SimulatedServer.Life life = loan.archive().life().orElseThrow();
    Env env = new SimulatedTime(group.scheduler(), life.process(), () -> 0);
    Borrower borrower = new Borrower(group, promises, loan, export, env);
    loan.usedBy(life.process());
    env.fork(
        "borrower of " + loan.name(),
        () -> {
          try {
            borrower.use(life.process());
            loan.unused();
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        });
  }

  // ---- closing it

  private void giveBack(Loan loan, boolean open, long untilNanos) {
    try {
      while (open && !hurry && group.scheduler().nanos() < untilNanos)
        group.scheduler().sleep(POLL.toNanos());
      // The point must exist while it is exported: the answer is checked against this.
      if (open)
        start("list", loan, scripts.points(loan.volume().name(), loan.archive().name())).await();
      loan.close();
      while (loan.isUsed()) group.scheduler().sleep(POLL.toNanos());
      if (open) loan.volume().listings().returned(loan.archive().name(), loan.gid());
      close(loan);
      loan.giveBack();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void close(Loan loan) throws InterruptedException {
    StoredRun run;
    do {
      run =
          start(
              "close-export",
              loan,
              scripts.closeExport(loan.volume().name(), loan.archive().name(), loan.name()));
      run.await();
    } while (!(run.outcome().orElseThrow() instanceof SimulationResult.Done));
  }

  /**
   * A late request may open the export after its sender was terminated or replaced, and after the
   * export was closed. Such an export is listed, and is closed here.
   */
  void closeLate() throws InterruptedException {
    for (Loan loan : loans) if (loan.isReturned()) close(loan);
  }

  /** From now on, all loans end soon. */
  void hurry() {
    hurry = true;
  }

  /** From now on, loans may use their full time again. */
  void takeTime() {
    hurry = false;
  }

  boolean areReturned() {
    return loans.stream().allMatch(Loan::isReturned);
  }

  /** Whether the data of every open export has already been compared in the current process. */
  boolean areCompared() {
    return loans.stream().allMatch(loan -> loan.isClosing() || loan.isCompared());
  }

  /** There must be no hold without an export. */
  void requireNothingHeld() throws IOException {
    for (Loan loan : loans) {
      if (!loan.isReturned()) continue;
      Optional<JsonNode> meta =
          loan.archive().node().metadata("metadata", "volumes", loan.volume().name());
      for (JsonNode hold : meta.map(all -> all.path("holds")).orElseThrow()) {
        if (hold.path("operation").asText().equals("export/" + loan.name()))
          throw new Violation("10", "%s was given back, and is held: %s".formatted(loan, hold));
      }
    }
  }
}
