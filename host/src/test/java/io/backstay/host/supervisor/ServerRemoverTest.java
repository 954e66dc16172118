package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A server on this host leaves the group (rule R9). */
class ServerRemoverTest {
  @TempDir private Path directory;
  private GroupLayout layout;

  @BeforeEach
  void make() throws Exception {
    layout = new GroupLayout(directory.resolve("group"));
    up(2);
  }

  private List<String> up(int archives) throws Exception {
    var options =
        new GroupStartOptions(
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Map.of(Role.ARCHIVE, archives),
            Map.of(),
            false);
    return new GroupSetup(layout, Env.system(), port -> true)
        .createOrUpdateFiles(options).servers(Role.ARCHIVE).stream()
            .map(ServerRecord::name)
            .toList();
  }

  /** A catalog with fixed answers. */
  private record StubCatalog(Reply reply) implements ServerRpc {
    @Override
    public Reply call(String server, Command command) throws IOException {
      if (reply == null) throw new IOException("killed");
      return reply;
    }

    @Override
    public CatalogView fetchCatalog() {
      throw new UnsupportedOperationException();
    }
  }

  private void remove(Reply reply) throws Exception {
    var processes = new ProcessRegistry(layout, ProcessTable.ofThisHost());
    new ServerRemover(layout, new ProcessStopper(processes, Env.system()))
        .remove("a0", new StubCatalog(reply), _ -> {});
  }

  @Test
  void aLaterUpNeitherRestoresTheServerNorReusesItsName() throws Exception {
    remove(new Reply.Done());
    assertThat(up(1)).containsExactly("a1");
    assertThat(layout.serverConfigFile("a0")).doesNotExist();
    assertThat(up(2)).containsExactly("a1", "a2");
  }

  @Test
  void aServerThatIsStillNeededIsNotRemoved() throws Exception {
    var refused = ErrorCode.WRONG_STATE.exception("a0 is still needed").error();
    assertThatThrownBy(() -> remove(new Reply.Refused(refused)))
        .isInstanceOf(BackstayException.class);
    assertThat(up(2)).containsExactly("a0", "a1");
    assertThat(GroupConfigFile.read(layout).removed()).isEmpty();
  }

  /** The catalog may already have removed the server, so 'up' must not add it again. */
  @Test
  void anInterruptedRemovalIsCompletedByTheNextOne() throws Exception {
    assertThatThrownBy(() -> remove(null)).isInstanceOf(IOException.class);
    assertThat(GroupConfigFile.read(layout).removed()).containsExactly("a0");
    remove(new Reply.Done());
    assertThat(up(1)).containsExactly("a1");
  }
}
