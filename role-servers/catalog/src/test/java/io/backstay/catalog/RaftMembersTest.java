package io.backstay.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.CatalogNodeList;
import io.backstay.wire.CatalogNodeInfo;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Rule C7. */
class RaftMembersTest {

  private static final RaftMembers THREE = members("c0@1 c1@1 c2@1", "");
  private static final Function<String, Duration> NOBODY_GONE = _ -> Duration.ofMinutes(9);
  private static final Function<String, Duration> C2_GONE =
      node -> node.equals("c2") ? RaftMembers.REPLACED_AFTER : Duration.ZERO;

  private static SortedSet<String> ids(String words) {
    return new TreeSet<>(Stream.of(words.split(" ", -1)).filter(id -> !id.isEmpty()).toList());
  }

  private static RaftMembers members(String voters, String standbys) {
    return new RaftMembers(ids(voters), ids(standbys));
  }

  private static Map<String, String> answering(String ids) {
    return ids(ids).stream().collect(Collectors.toMap(CatalogNodeInfo::nodeNameOfRaftId, id -> id));
  }

  /** A node called c3 is a spare. */
  private static CatalogNodeList list(int voters, String names) {
    return new CatalogNodeList(
        "g",
        1,
        voters,
        "c0",
        ids(names).stream()
            .map(name -> new CatalogNodeList.Node(name, name.equals("c3"), name, ""))
            .toList(),
        List.of());
  }

  @Test
  void oneVoterBecomesThreeOnlyWhenBothOthersAreReady() {
    RaftMembers alone = members("c0@1", "");
    assertThat(alone.nextConfiguration(list(3, "c0 c1 c2"), answering("c0@1 c1@1"), NOBODY_GONE))
        .isEqualTo(alone);
    assertThat(
            alone.nextConfiguration(list(3, "c0 c1 c2"), answering("c0@1 c1@1 c2@1"), NOBODY_GONE))
        .isEqualTo(THREE);
  }

  @Test
  void aVoterThatIsUnreachableForTenMinutesIsReplacedByAStandbyRatherThanASpare() {
    CatalogNodeList five = list(3, "c0 c1 c2 c3 c4");
    Map<String, String> others = answering("c0@1 c1@1 c3@1 c4@1");
    assertThat(THREE.nextConfiguration(five, others, NOBODY_GONE))
        .isEqualTo(members("c0@1 c1@1 c2@1", "c4@1"));
    assertThat(THREE.nextConfiguration(five, others, C2_GONE))
        .isEqualTo(members("c0@1 c1@1 c4@1", ""));
    assertThat(THREE.nextConfiguration(list(3, "c0 c1 c2 c3"), others, C2_GONE))
        .isEqualTo(members("c0@1 c1@1 c3@1", ""));
  }

  @Test
  void aLostVoterStaysIfNobodyCanReplaceIt() {
    assertThat(THREE.nextConfiguration(list(3, "c0 c1 c2"), answering("c0@1 c1@1"), C2_GONE))
        .isEqualTo(THREE);
  }

  /** Rule C17. */
  @Test
  void aNodeThatTheOperatorHasNotListedIsNeverPromoted() {
    assertThat(THREE.nextConfiguration(list(3, "c0 c1 c2"), answering("c0@1 c1@1 c9@1"), C2_GONE))
        .isEqualTo(THREE);
  }

  @Test
  void aReplacedVoterReturnsAsAStandby() {
    assertThat(
            members("c0@1 c1@1 c4@1", "")
                .nextConfiguration(
                    list(3, "c0 c1 c2 c4"), answering("c0@1 c1@1 c2@2 c4@1"), NOBODY_GONE))
        .isEqualTo(members("c0@1 c1@1 c4@1", "c2@2"));
  }
}
