package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.decide;
import static io.backstay.catalog.CatalogFixtures.schedule;
import static io.backstay.catalog.CatalogFixtures.stateAfter;
import static io.backstay.catalog.CatalogFixtures.stateWithVolume;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import org.junit.jupiter.api.Test;

/** Servers leave the group (rule R9). */
class ServerRemovalEvaluatorTest {
  private static final CatalogState GROUP =
      with(with(stateWithVolume("vol0"), "a0", Role.ARCHIVE), "a1", Role.ARCHIVE);

  private static CatalogState with(CatalogState state, String name, Role role) {
    return stateAfter(
        state, new Command.WriteServer(new ServerRecord(name, role, "n0", "h:1", ""), 0));
  }

  private static ErrorInfo refused(CatalogState state, String name) {
    return ((Reply.Refused) decide(state, new Command.RemoveServer(name)).reply()).error();
  }

  @Test
  void aServerThatAVolumeNeedsIsNotRemoved() {
    ErrorInfo error = refused(GROUP, "a0");
    assertThat(error.found()).isEqualTo("1 volumes depend on it: vol0");
    assertThat(error.next())
        .isEqualTo(
            "run 'backstay server drain a0'; if the server is permanently lost, add --accept-gap");
  }

  @Test
  void aServerThatAScheduleNamesIsNotRemoved() {
    CatalogState state =
        stateAfter(GROUP, new Command.WriteSchedule(schedule("nightly", 0, false)));
    ErrorInfo error = refused(state, "a1");
    assertThat(error.next()).isEqualTo("backstay schedule remove nightly");
  }

  /** Rule N4. */
  @Test
  void aHostAndItsServersAreRemovedAtomically() {
    ServerRecord proxy = new ServerRecord("p2", Role.PROXY, "h2", "h:2", "");
    ServerRecord archive = new ServerRecord("a2", Role.ARCHIVE, "h2", "h:3", "");
    CatalogState one = stateAfter(GROUP, new Command.WriteServer(archive, 0));
    assertThat(stateAfter(one, new Command.RemoveHost("h2")).servers())
        .containsOnlyKeys("a0", "a1");
    CatalogState both = stateAfter(one, new Command.WriteServer(proxy, 0));
    var decision = decide(both, new Command.RemoveHost("h2"));
    assertThat(((Reply.Refused) decision.reply()).error().found())
        .isEqualTo("it is the only proxy");
    assertThat(decision.next().servers()).containsKeys("a2", "p2");
  }

  @Test
  void theLastServerOfARoleIsNotRemoved() {
    CatalogState gone = stateAfter(GROUP, new Command.RemoveServer("a1"));
    assertThat(gone.servers()).containsOnlyKeys("a0");
    assertThat(decide(gone, new Command.RemoveServer("a1")).changes()).as("again").isEmpty();
    CatalogState proxy = with(GROUP, "p7", Role.PROXY);
    assertThat(refused(proxy, "p7").found()).isEqualTo("it is the only proxy");
  }
}
