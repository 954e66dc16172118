package io.backstay.host.attach;

import io.backstay.device.ProgramRunner;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The attached volumes of all storage servers that a group has on this host. */
public final class AttachmentRegistry {
  private final GroupLayout layout;
  private final GroupConfigFile group;
  private final ProgramRunner programRunner;
  private final Env env;

  public AttachmentRegistry(
      GroupLayout layout, GroupConfigFile group, ProgramRunner programRunner, Env env) {
    this.layout = layout;
    this.group = group;
    this.programRunner = programRunner;
    this.env = env;
  }

  /**
   * A volume's attachment, whether or not it exists yet.
   *
   * @throws BackstayException if the volume cannot be attached, or only on another host
   */
  public LocalAttachment forVolume(VolumeRecord record) throws BackstayException, IOException {
    String volume = record.volume();
    record.requireNotRetired();
    if (record.kind() != VolumeKind.LOGGED)
      throw ErrorCode.NEEDS_LOG
          .exception("only logged volumes can be attached")
          .found(
              "%s is a plain volume; programs use %s directly".formatted(volume, record.device()));
    if (!record.standbys().isEmpty())
      throw ErrorCode.WRONG_STATE
          .exception("a volume with a standby cannot be attached")
          .found(
              "an attached device waits for a failed server, but a RAID needs an error to switch to the standby")
          .next(
              "connect NBD clients to both addresses in 'backstay volume show %s'"
                  .formatted(volume));
    return forVolume(volume, record.storage());
  }

  /**
   * @throws BackstayException {@code unsupported} if the storage server is on another host
   */
  public LocalAttachment forVolume(String volume, String storage)
      throws BackstayException, IOException {
    if (group.hasLocalServer(storage))
      return new LocalAttachment(volume, storage, directory(storage), programRunner, env);
    throw wrongHostError(storage + " is on another host");
  }

  public static BackstayException wrongHostError(String found) {
    return ErrorCode.UNSUPPORTED
        .exception("a volume can be attached only on the host of its storage server")
        .found(found)
        .next("run 'backstay volume attach' on that host, which 'backstay server list' shows");
  }

  /** The volume's existing attachment. Asks no server. */
  public Optional<LocalAttachment> find(String volume) throws IOException {
    for (ServerRecord storage : group.servers(Role.STORAGE)) {
      LocalAttachment attachment =
          new LocalAttachment(
              volume, storage.name(), directory(storage.name()), programRunner, env);
      if (attachment.exists()) return Optional.of(attachment);
    }
    return Optional.empty();
  }

  /** Whether any volume is supposed to be attached. */
  public boolean hasAttachments() throws IOException {
    return !all().isEmpty();
  }

  /** Call after 'up', so that systemd unmounts the volumes before it stops their servers. */
  public void enableUnmountAtShutdown() throws IOException, InterruptedException {
    Optional<SystemdUnitInstaller> units = SystemdUnitInstaller.of(layout, programRunner);
    if (units.isPresent() && hasAttachments()) units.get().activateService();
  }

  /** Whether the host is shutting down, so that no server will come back for waiting requests. */
  public boolean isHostShuttingDown() throws IOException, InterruptedException {
    Optional<SystemdUnitInstaller> units = SystemdUnitInstaller.of(layout, programRunner);
    return units.isPresent() && hasAttachments() && units.get().isHostShuttingDown();
  }

  /**
   * Unmounts or flushes whatever the administrator has mounted by hand. Gives up after the timeout,
   * because a volume may not be served.
   */
  public void unmountAll(Duration timeout) throws IOException, InterruptedException {
    List<Runnable> tasks = new ArrayList<>();
    for (LocalAttachment attachment : all())
      tasks.add(() -> {
        try {
          attachment.unmountAll();
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      });
    env.startVirtualThreads("unmount", tasks).await(timeout);
  }

  /** Fails all waiting requests. The servers must be stopped, or they would create new devices. */
  public void destroyAllDevices() throws IOException, InterruptedException {
    for (LocalAttachment attachment : all()) attachment.destroyDevice();
  }

  private List<LocalAttachment> all() throws IOException {
    List<LocalAttachment> all = new ArrayList<>();
    for (ServerRecord storage : group.servers(Role.STORAGE)) {
      Path server = directory(storage.name());
      for (String volume : new AttachmentStore(server).volumes())
        all.add(new LocalAttachment(volume, storage.name(), server, programRunner, env));
    }
    return all;
  }

  /**
   * A damaged configuration must not keep anybody from detaching a volume or stopping the group.
   */
  private Path directory(String storage) {
    try {
      return Path.of(ServerConfig.read(layout.serverConfigFile(storage)).directory());
    } catch (IOException e) {
      return layout.serverDirectory(storage);
    }
  }
}
