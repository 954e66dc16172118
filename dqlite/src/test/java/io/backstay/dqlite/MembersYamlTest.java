package io.backstay.dqlite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class MembersYamlTest {
  @Test
  void aHandWrittenFileIsRead() throws IOException {
    String yaml =
        """
        ---
        # the nodes that are left
        - Address: "10.0.0.1:9001"
          ID: 11348663837044018232
          Role: 0
        - ID: 2   # new
          address: 10.0.0.2:9001
          role: 1
        """;
    assertThat(MembersYaml.parse(yaml))
        .containsExactly(
            new ClusterMember(
                Long.parseUnsignedLong("11348663837044018232"), "10.0.0.1:9001", NodeRole.VOTER),
            new ClusterMember(2, "10.0.0.2:9001", NodeRole.STAND_BY));
  }

  @Test
  void anErrorNamesItsPosition() {
    refuses("- Adress: 10.0.0.1:9001\n  ID: 1", "line 1", "Adress");
    refuses("- Address: 10.0.0.1:9001\n  ID: one", "10.0.0.1:9001", "'one'");
    refuses("- Address: 10.0.0.1:9001\n  ID: 1\n  Role: 5", "10.0.0.1:9001", "'5'");
    refuses("- Address: 10.0.0.1:9001", "ID");
    refuses("- Address: a:1\n  ID: 1\n  Address: b:1", "line 3", "second address");
    refuses("{}", "line 1");
  }

  private static void refuses(String yaml, String... parts) {
    assertThatThrownBy(() -> MembersYaml.parse(yaml))
        .isInstanceOf(DamagedFileException.class)
        .hasMessageContainingAll(parts);
  }
}
