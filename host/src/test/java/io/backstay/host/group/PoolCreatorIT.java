package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.TmpfsDisks;
import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.server.ServerConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class PoolCreatorIT {
  private static final ErasureScheme MIRROR = new ErasureScheme(1, 1);

  @RegisterExtension final TmpfsDisks disks = new TmpfsDisks();
  private GroupLayout layout;
  private List<String> paths;

  @BeforeEach
  void mount(@TempDir Path directory) throws Exception {
    layout = new GroupLayout(directory.resolve("group"));
    paths = disks.mount(2, 64);
  }

  private static GroupStartOptions options(int archives, List<String> given) {
    return GroupStartOptions.DEFAULT
        .with(Role.ARCHIVE, archives)
        .with(
            new PoolDiskOptions(
                given.stream()
                    .map(path -> new PoolDiskOptions.DiskArgument(Optional.empty(), path))
                    .toList(),
                Optional.of(MIRROR)));
  }

  private void make(GroupStartOptions options) throws Exception {
    new GroupSetup(layout, Env.system(), _ -> true).createOrUpdateFiles(options);
  }

  private void assertRefused(GroupStartOptions options, String reason) {
    assertThatThrownBy(() -> make(options))
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().toString()).contains(reason));
  }

  @Test
  void unusableDisksAreRefusedBeforeAnythingChanges() throws Exception {
    String first = paths.getFirst();
    assertRefused(options(1, List.of(first)), "1+1 needs 2 disks");
    assertRefused(options(1, List.of(first, first)), first + " is given twice");
    assertRefused(options(1, List.of(first, "/missing")), "no file system is mounted at /missing");
    assertRefused(options(2, paths), "not clear which archive");
    Files.createFile(Path.of(paths.getLast(), "photos"));
    assertRefused(options(1, paths), paths.getLast() + " is not blank");

    assertThat(layout.directory()).doesNotExist();
    assertThat(Path.of(first)).isEmptyDirectory();
  }

  @Test
  void onlyANewArchiveGetsAPool() throws Exception {
    make(GroupStartOptions.DEFAULT);
    assertRefused(options(1, paths), "a0 already exists without a pool");

    make(options(2, paths));

    assertThat(ServerConfig.read(layout.serverConfigFile("a0")).pool()).isEmpty();
    assertThat(ServerConfig.read(layout.serverConfigFile("a1")).pool())
        .hasValue(new ServerConfig.PoolDisks(MIRROR, paths));
  }

  @Test
  void repeatingTheCommandNeverCreatesAnEmptyPool() throws Exception {
    make(options(1, paths));
    for (String path : paths) disks.remove(path);

    make(options(1, paths));

    List<String> blank = disks.mount(2, 64);
    assertRefused(options(1, blank), "a0 already has a different pool");
    assertThat(Path.of(blank.getFirst())).isEmptyDirectory();
  }
}
