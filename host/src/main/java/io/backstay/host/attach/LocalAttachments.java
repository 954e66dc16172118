package io.backstay.host.attach;

import io.backstay.device.Tools;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.seam.Time;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The attached volumes of all storage servers that a group has on this host. */
public record LocalAttachments(Layout layout, GroupFile group, Tools tools, Time time) {
  /**
   * A volume's attachment, whether or not it exists yet.
   *
   * @throws RefusedException if the volume cannot be attached, or only on another host
   */
  public LocalAttachment of(ProtectionRecord record) throws RefusedException, IOException {
    String volume = record.volume();
    record.requireActive();
    if (record.kind() != VolumeKind.LOGGED)
      throw new RefusedException(
          Refusal.of(RefusalCode.NEEDS_LOG, "only logged volumes can be attached")
              .found(
                  "%s is a plain volume; programs use %s directly"
                      .formatted(volume, record.device())));
    if (!record.standbys().isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "a volume with a standby cannot be attached")
              .found(
                  "an attached device waits for a failed server, but a RAID needs an error to switch to the standby")
              .next(
                  "connect NBD clients to both addresses in 'backstay volume show %s'"
                      .formatted(volume)));
    return of(volume, record.storage());
  }

  /**
   * @throws RefusedException {@code unsupported} if the storage server is on another host
   */
  public LocalAttachment of(String volume, String storage) throws RefusedException, IOException {
    if (group.has(storage))
      return new LocalAttachment(volume, storage, directory(storage), tools, time);
    throw wrongHost(storage + " is on another host");
  }

  public static RefusedException wrongHost(String found) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.UNSUPPORTED,
                "a volume can be attached only on the host of its storage server")
            .found(found)
            .next("run 'backstay volume attach' on that host, which 'backstay server list' shows"));
  }

  /** The volume's existing attachment. Asks no server. */
  public Optional<LocalAttachment> find(String volume) throws IOException {
    for (ServerRecord storage : group.servers(Role.STORAGE)) {
      LocalAttachment attachment =
          new LocalAttachment(volume, storage.name(), directory(storage.name()), tools, time);
      if (attachment.exists()) return Optional.of(attachment);
    }
    return Optional.empty();
  }

  /** Whether any volume is supposed to be attached. */
  public boolean exist() throws IOException {
    return !all().isEmpty();
  }

  /** Call after 'up', so that systemd unmounts the volumes before it stops their servers. */
  public void registerForShutdown() throws IOException, InterruptedException {
    Optional<SystemdUnits> units = SystemdUnits.of(layout, tools);
    if (units.isPresent() && exist()) units.get().activateService();
  }

  /** Whether the host is shutting down, so that no server will come back for waiting requests. */
  public boolean isShuttingDown() throws IOException, InterruptedException {
    Optional<SystemdUnits> units = SystemdUnits.of(layout, tools);
    return units.isPresent() && exist() && units.get().isShuttingDown();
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
    time.forkAll("unmount", tasks).await(timeout);
  }

  /** Fails all waiting requests. The servers must be stopped, or they would create new devices. */
  public void disconnectAll() throws IOException, InterruptedException {
    for (LocalAttachment attachment : all()) attachment.disconnect();
  }

  private List<LocalAttachment> all() throws IOException {
    List<LocalAttachment> all = new ArrayList<>();
    for (ServerRecord storage : group.servers(Role.STORAGE)) {
      Path server = directory(storage.name());
      for (String volume : new AttachmentStore(server).volumes())
        all.add(new LocalAttachment(volume, storage.name(), server, tools, time));
    }
    return all;
  }

  /**
   * A damaged configuration must not keep anybody from detaching a volume or stopping the group.
   */
  private Path directory(String storage) {
    try {
      return Path.of(ServerConfig.read(layout.config(storage)).directory());
    } catch (IOException e) {
      return layout.serverDirectory(storage);
    }
  }
}
