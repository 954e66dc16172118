package io.backstay.archive.guestfs;

import io.backstay.archive.files.FileSystemProvider;
import io.backstay.device.ProgramRunner;
import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads file systems with this host's tools. Each open point has a directory below /tmp, because
 * the unprivileged programs cannot enter the archive's directory.
 */
public final class GuestFileSystemProvider implements FileSystemProvider {
  private static final Logger LOG = LoggerFactory.getLogger(GuestFileSystemProvider.class);

  private static final List<String> PROGRAMS =
      List.of("nbdfuse", "nbdkit", "fusermount3", "setpriv");

  private final ProgramRunner programRunner;
  private final Env env;
  private final String prefix;
  private final AppliancePool appliances;
  private final AtomicLong opened = new AtomicLong(ProcessHandle.current().pid());

  /**
   * @param archive distinguishes this archive from the others on the host
   */
  public GuestFileSystemProvider(ProgramRunner programRunner, Env env, String archive) {
    this(programRunner, env, archive, AppliancePool.RUNNING_MAX);
  }

  GuestFileSystemProvider(ProgramRunner programRunner, Env env, String archive, int appliancesMax) {
    this.programRunner = programRunner;
    this.env = env;
    this.appliances = new AppliancePool(programRunner, env, appliancesMax);
    this.prefix = "backstay-files-%s-".formatted(archive);
  }

  /** Why an archive on this host could not read single files; empty if it could. */
  public static Optional<String> unavailableReason(ProgramRunner programRunner) {
    return programRunner
        .missingPrograms(PROGRAMS)
        .map(missing ->
            "archives on this host cannot restore single files without %s; on Debian and Ubuntu: apt install %s"
                .formatted(missing, NbdFuseMount.PACKAGES));
  }

  @Override
  public GuestDisk openGuestDisk(String nbdUri)
      throws BackstayException, IOException, InterruptedException {
    programRunner.requireInstalled(NbdFuseMount.PACKAGES, PROGRAMS.toArray(String[]::new));
    Path directory = Files.createTempDirectory(prefix);
    ProcessSandbox user = ProcessSandbox.of(programRunner, directory, opened.incrementAndGet());
    return PointFileBrowser.of(
        programRunner,
        user,
        appliances,
        new NbdFuseMount(programRunner, env, user, nbdUri, directory));
  }

  /** Never fails, because single files are less important than the archive's start. */
  @Override
  public void cleanUpAfterCrash() {
    Path temporary = Path.of(System.getProperty("java.io.tmpdir"));
    try (DirectoryStream<Path> left = Files.newDirectoryStream(temporary, prefix + "*")) {
      for (Path directory : left)
        // Anybody can create a directory or a link with such a name.
        if (Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)
            && Files.getOwner(directory, LinkOption.NOFOLLOW_LINKS)
                .getName()
                .equals(System.getProperty("user.name")))
          NbdFuseMount.unmountAndDelete(programRunner, directory);
    } catch (IOException e) {
      LOG.warn("could not remove {}/{}*: {}", temporary, prefix, e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
