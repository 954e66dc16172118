package io.backstay.cli.kit;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ObjectStoreOptions;
import io.backstay.cli.command.PassphraseOption;
import io.backstay.cli.command.StandaloneBucketOptions;
import io.backstay.client.connection.CommandError;
import io.backstay.device.AtomicFiles;
import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.device.PathHandle;
import io.backstay.host.LocalGroup;
import io.backstay.host.bucket.BucketAdmin;
import io.backstay.host.bucket.BucketSettingsStore;
import io.backstay.host.bucket.StandaloneBucket;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupFilesChecker;
import io.backstay.host.group.KitCopyStore;
import io.backstay.host.group.RemovalsSinceKit;
import io.backstay.host.join.CatalogCopyFetcher;
import io.backstay.host.join.FirstHostPromotion;
import io.backstay.host.join.FirstHostTakeover;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.KitSourceFile;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.host.supervisor.CatalogLossHandler;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code kit write | passphrase | restore}. */
@Command(
    name = "kit",
    description =
        "Save the keys and the configuration of the group in one encrypted file, the recovery"
            + " kit. If this host is lost, the group's data is unusable without these keys. Store"
            + " the file elsewhere. Each archive also stores a copy.",
    footer = {
      "  backstay kit write /media/usb/backstay.kit",
      "  backstay kit restore backstay.kit"
    })
public final class KitCommands {
  private KitCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new KitCommands())
        .addSubcommand(new Write().bindContext(cliContext))
        .addSubcommand(new ChangePassphrase().bindContext(cliContext))
        .addSubcommand(new Restore().bindContext(cliContext));
  }

  abstract static class KitSubcommand extends CliCommand {
    @Mixin PassphraseOption passphrase;

    /**
     * A kit from another host would be unusable, and would replace the valid one at its archives.
     */
    void requireFirstHost(String attempted, String subcommand)
        throws IOException, BackstayException {
      GroupConfigFile here = cliContext.localGroup().readGroupFile();
      if (here.isFirstHost()) return;
      throw ErrorCode.WRONG_STATE
          .exception("the group's keys are stored only on the first host")
          .attempted(attempted)
          .next(
              "ssh %s backstay kit %s"
                  .formatted(here.firstHostCatalogNode().addressHost(), subcommand));
    }

    RecoveryKit collectKit() throws IOException {
      KitCopyStore.restoreArchiveKeys(cliContext.layout(), cliContext::printProgress);
      return RecoveryKit.fromGroupDirectory(
          cliContext.layout().directory(), cliContext.env().now());
    }

    /** Returns the archives of this host that received the kit. */
    List<String> storeAtLocalArchives(KitKey key, byte[] kit) throws IOException {
      // Store the key first: the supervisor overwrites any kit that does not match the stored key.
      key.write(cliContext.layout().directory());
      return new KitCopyStore(cliContext.layout(), cliContext.env()).write(kit);
    }
  }

  /**
   * @param path path of the kit
   * @param files number of files in the kit; for a restore, the number that were missing from the
   *     group's directory
   * @param archives archives that received a copy of the kit
   * @param until set only by a restore; any removal from the group after this time is undone
   * @param removed servers and volumes in the kit that have since been removed
   */
  record Result(
      String path,
      int files,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> archives,
      @JsonInclude(JsonInclude.Include.NON_NULL) Instant until,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> removed) {}

  @Command(
      name = "write",
      description =
          "Write the recovery kit. The first time, you choose its passphrase; later, you must enter the same one. The archives store copies with this passphrase and get a new copy whenever the group changes.",
      footer = "  backstay kit write /media/usb/backstay.kit")
  static final class Write extends KitSubcommand {
    @Parameters(paramLabel = "FILE", description = "The file to write.")
    private Path file;

    @Override
    public Integer call() throws Exception {
      requireFirstHost("write a recovery kit", "write FILE");
      if (Files.exists(file))
        throw ErrorCode.NOT_EMPTY
            .exception("%s exists".formatted(file))
            .attempted("write a recovery kit")
            .next("choose a new file name; the older kit remains usable");
      KitKey key = passphrase.unlockOrCreateKitKey(cliContext, "write " + file);
      RecoveryKit kit = collectKit();
      byte[] content = kit.encrypt(key, cliContext.env().random());
      try (PathHandle directory = PathHandle.openDirectory(file.toAbsolutePath().getParent());
          FileChannel out = directory.createChildFile(file.getFileName().toString())) {
        Channels.newOutputStream(out).write(content);
        out.force(true);
        directory.sync();
      }
      List<String> archives = storeAtLocalArchives(key, content);
      Result result = new Result(file.toString(), kit.files().size(), archives, null, List.of());
      cliContext.output().printObject(result, () -> text(result));
      return 0;
    }

    private static String text(Result result) {
      String kit =
          "%s contains the group's keys. Store this file on another host, and remember the passphrase"
              .formatted(result.path());
      return result.archives().isEmpty()
          ? kit
          : kit + "\ncopies: on the disks of " + String.join(", ", result.archives());
    }
  }

  /**
   * @param archives the archives of this host whose kit has the new passphrase
   * @param buckets the buckets that get a kit with the new passphrase
   */
  record PassphraseResult(List<String> archives, List<String> buckets) {}

  @Command(
      name = "passphrase",
      description =
          "Set a new passphrase for the recovery kit. The copies on archives and in buckets are replaced. Kit files that you wrote earlier keep their old passphrase. You do not need the old passphrase.",
      footer = "  backstay kit passphrase")
  static final class ChangePassphrase extends KitSubcommand {
    @Override
    public Integer call() throws Exception {
      String attempted = "change the recovery kit's passphrase";
      requireFirstHost(attempted, "passphrase");
      List<String> buckets = new BucketSettingsStore(cliContext.layout()).names();
      Optional<BucketAdmin> setup =
          buckets.isEmpty() ? Optional.empty() : Optional.of(cliContext.localGroup().bucketAdmin());
      KitKey key =
          KitKey.of(passphrase.readNewTwice(cliContext, attempted), cliContext.env().random());
      RecoveryKit kit = collectKit();
      List<String> archives =
          storeAtLocalArchives(key, kit.encrypt(key, cliContext.env().random()));
      Map<String, String> missed = setup.isPresent() ? setup.get().distributeSettings() : Map.of();
      missed.forEach((archive, reason) ->
          cliContext.printProgress(
              "%s gets the new kit within an hour of its return: %s".formatted(archive, reason)));
      print(new PassphraseResult(archives, buckets), ChangePassphrase::text);
      return missed.isEmpty() ? 0 : CommandError.EXIT_PARTIAL;
    }

    private static String text(PassphraseResult changed) {
      List<String> lines =
          new ArrayList<>(
              List.of("the passphrase was changed; existing kit files keep the old one"));
      for (String bucket : changed.buckets())
        lines.add(
            "keep the old passphrase until this succeeds (with each disk, if you rotate them): backstay bucket check "
                + bucket);
      lines.add("next: backstay kit write FILE");
      return String.join(System.lineSeparator(), lines);
    }
  }

  @Command(
      name = "restore",
      description =
          "Restore missing and damaged keys and configuration to the group's directory. Other"
              + " files are left unchanged. If the group's first host is lost, run this on the host"
              + " of the group that should take over. Then run 'backstay recover run'. On a host with a catalog node, only the keys move.",
      footer = {
        "  backstay kit restore /media/usb/backstay.kit",
        "  backstay kit restore s3://backups/site1"
      })
  static final class Restore extends KitSubcommand {
    @Parameters(
        arity = "0..1",
        paramLabel = "FILE|URL",
        description =
            "The recovery kit, or the address of a bucket that has one. If a newer kit with the same passphrase is found on an archive's"
                + " disk (under 'servers' in the group's directory), that kit is used instead of a file.")
    private String source;

    @Mixin private StandaloneBucketOptions bucket;

    /**
     * @param name the file or the bucket, for people
     * @param file empty for a bucket
     */
    private record OpenedKit(String name, Optional<Path> file, KitKey key, RecoveryKit kit) {}

    @Override
    public Integer call() throws Exception {
      DirectoryOwnerCheck.requireSecure(
          cliContext.layout().directory()); // The group's keys will be written to this directory.
      OpenedKit newest = newest();
      requireSameGroup(newest.kit());
      if (FirstHostPromotion.isPossible(cliContext.layout())) return moveAuthority(newest);
      boolean isNewPlace = !KitSourceFile.isIntact(cliContext.layout().groupFile());
      boolean takesOver = FirstHostTakeover.isPossible(cliContext.layout());
      if (isNewPlace || takesOver)
        new CatalogCopyFetcher(cliContext.env())
            .fetch(newest.kit(), newest.file(), cliContext.layout());
      RemovalsSinceKit since = RemovalsSinceKit.find(cliContext.layout(), newest.kit());
      RecoveryKit kit = since.applyTo(newest.kit());
      int missing = takesOver ? takeOver(kit, newest.key()) : restoreFiles(kit, isNewPlace);
      if (isNewPlace)
        new CatalogLossHandler(cliContext.layout(), GroupConfigFile.read(cliContext.layout()))
            .forkHistory(cliContext.env().now());
      newest.key().write(cliContext.layout().directory());
      cliContext
          .layout()
          .createDirectories(); // A kit has no directory for the log of this command.
      List<String> removed =
          Stream.concat(since.servers().stream(), since.volumes().stream()).toList();
      // In other cases the group keeps its server list, so removed servers stay removed.
      Instant until = isNewPlace || takesOver ? since.until() : null;
      Result result = new Result(newest.name(), missing, List.of(), until, removed);
      cliContext.output().printObject(result, () -> text(result));
      return 0;
    }

    private int moveAuthority(OpenedKit opened)
        throws IOException, InterruptedException, BackstayException {
      String former = GroupConfigFile.read(cliContext.layout()).firstHostCatalogNode().host();
      FirstHostPromotion.Result result =
          new FirstHostPromotion(
                  cliContext.layout(),
                  cliContext.localGroup().controller(),
                  opened.kit(),
                  cliContext.env())
              .run(opened.key(), cliContext::printProgress);
      print(
          new Result(opened.name(), result.files(), List.of(), null, List.of()),
          answer ->
              "this is now the first host, with the keys from %s%nnext: %s"
                  .formatted(
                      answer.path(),
                      result.hasLeader()
                          ? "backstay doctor; to replace the lost host: backstay host invite "
                              + former
                          : "the catalog has no leader; if its other hosts are lost: backstay catalog recover"));
      return 0;
    }

    private static String text(Result result) {
      List<String> lines = new ArrayList<>();
      lines.add("restored %d missing files from %s".formatted(result.files(), result.path()));
      if (!result.removed().isEmpty())
        lines.add(
            "not restored because they have since been removed: "
                + String.join(", ", result.removed()));
      if (result.until() != null)
        lines.add(
            "servers, volumes and approved paths that were removed after %s have reappeared; check 'backstay server list' and 'backstay volume list'"
                .formatted(result.until().truncatedTo(ChronoUnit.SECONDS)));
      lines.add("next: backstay recover run");
      return String.join(System.lineSeparator(), lines);
    }

    /** An older kit may contain obsolete files, such as those of a removed server. */
    private int restoreFiles(RecoveryKit kit, boolean isNewPlace) throws IOException {
      Path group = cliContext.layout().directory();
      if (isNewPlace) return kit.restore(group).size();
      return kit.restore(group, new GroupFilesChecker(cliContext.layout()).missingRequiredFiles())
              .size()
          + kit.restore(group, kit.findLostArchiveKeys(group)).size();
    }

    private int takeOver(RecoveryKit kit, KitKey key)
        throws IOException, InterruptedException, BackstayException {
      LocalGroup group = cliContext.localGroup();
      return new FirstHostTakeover(cliContext.layout(), group.controller(), kit, cliContext.env())
          .run(key, group.connection(), cliContext::printProgress);
    }

    private void requireSameGroup(RecoveryKit kit) throws IOException, BackstayException {
      if (!KitSourceFile.isIntact(cliContext.layout().groupFile())) return;
      String here = GroupConfigFile.read(cliContext.layout()).group();
      if (kit.groupId().equals(here)) return;
      throw ErrorCode.WRONG_GROUP
          .exception("the recovery kit belongs to another group")
          .attempted("restore the files of " + cliContext.layout().directory())
          .found(
              "a kit for %s, but this directory contains group %s".formatted(kit.groupId(), here))
          .next("use the kit for this group, or choose another directory with --dir");
    }

    private OpenedKit fromBucket() throws IOException, BackstayException {
      try (StandaloneBucket opened = bucket.open(cliContext, source, passphrase)) {
        StandaloneBucket.OpenedKit kit = opened.kit();
        return new OpenedKit(source, Optional.empty(), kit.key(), kit.content());
      }
    }

    private OpenedKit newest() throws IOException, BackstayException {
      if (source != null && ObjectStoreOptions.isBucketUrl(source)) return fromBucket();
      Path file = source == null ? null : Path.of(source);
      List<Path> files = new ArrayList<>(KitCopyStore.files(cliContext.layout()));
      if (file != null) files.addFirst(file);
      if (files.isEmpty())
        throw ErrorCode.BAD_INPUT
            .exception("no recovery kit was found")
            .attempted("find a recovery kit on an archive's disk")
            .found("none in %s/*".formatted(cliContext.layout().serversDirectory()))
            .next(
                "mount an archive's disk there, or specify the kit file: backstay kit"
                    + " restore FILE");
      char[] typed = passphrase.read(cliContext, "read " + files.getFirst());
      List<OpenedKit> opened = new ArrayList<>();
      Optional<BackstayException> refused = Optional.empty();
      for (Path path : files) {
        try {
          byte[] content = AtomicFiles.readUntrusted(path.equals(file) ? path.toRealPath() : path);
          KitKey key = RecoveryKit.deriveKey(content, typed);
          OpenedKit candidate =
              new OpenedKit(
                  path.toString(), Optional.of(path), key, RecoveryKit.decrypt(content, key));
          boolean isSameGroup =
              opened.isEmpty()
                  || candidate.kit().groupId().equals(opened.getFirst().kit().groupId());
          if (isSameGroup) opened.add(candidate);
        } catch (BackstayException e) {
          // If the user specified this kit, do not fall back: other kits may belong to another
          // group.
          if (path.equals(file)) throw e;
          if (refused.isEmpty()) refused = Optional.of(e);
        }
      }
      return opened.stream()
          .max(Comparator.comparing(kit -> kit.kit().createdAt()))
          .map(newest -> withAllArchiveKeys(newest, opened))
          .orElseThrow(refused::orElseThrow);
    }

    /** An older kit may have the last copy of a key. */
    private static OpenedKit withAllArchiveKeys(OpenedKit newest, List<OpenedKit> all) {
      RecoveryKit kit = newest.kit();
      for (OpenedKit other : all) kit = kit.withArchiveKeysOf(other.kit());
      return new OpenedKit(newest.name(), newest.file(), newest.key(), kit);
    }
  }
}
