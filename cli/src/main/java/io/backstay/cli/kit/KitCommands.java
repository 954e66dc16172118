package io.backstay.cli.kit;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.cli.command.LoneBucketOptions;
import io.backstay.cli.command.PassphraseOption;
import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.command.StoreOptions;
import io.backstay.client.connection.Failure;
import io.backstay.device.OwnDirectory;
import io.backstay.device.PathHandle;
import io.backstay.device.SmallFile;
import io.backstay.host.LocalGroup;
import io.backstay.host.bucket.BucketFiles;
import io.backstay.host.bucket.BucketSetup;
import io.backstay.host.bucket.LoneBucket;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupFiles;
import io.backstay.host.group.KitCopies;
import io.backstay.host.group.RemovedSince;
import io.backstay.host.join.AuthorityMove;
import io.backstay.host.join.CopiesElsewhere;
import io.backstay.host.join.TakeOver;
import io.backstay.host.kit.KeptFile;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.host.supervisor.LostCatalog;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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

  public static CommandLine of(Shell shell) {
    return new CommandLine(new KitCommands())
        .addSubcommand(new Write().in(shell))
        .addSubcommand(new ChangePassphrase().in(shell))
        .addSubcommand(new Restore().in(shell));
  }

  abstract static class Kit extends ShellCommand {
    @Mixin PassphraseOption passphrase;

    /**
     * A kit from another host would be unusable, and would replace the valid one at its archives.
     */
    void requireFirstHost(String attempted, String subcommand)
        throws IOException, RefusedException {
      GroupFile here = shell.localGroup().read();
      if (here.isOfFirstHost()) return;
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the group's keys are stored only on the first host")
              .attempted(attempted)
              .next("ssh %s backstay kit %s".formatted(here.catalog().host(), subcommand)));
    }

    /** Returns the archives of this host that received the kit. */
    List<String> store(KitKey key, byte[] kit) throws IOException {
      // Store the key first: the supervisor overwrites any kit that does not match the stored key.
      key.write(shell.layout().directory());
      return new KitCopies(shell.layout(), shell.time()).write(kit);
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
  record Answer(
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
  static final class Write extends Kit {
    @Parameters(paramLabel = "FILE", description = "The file to write.")
    private Path file;

    @Override
    public Integer call() throws Exception {
      requireFirstHost("write a recovery kit", "write FILE");
      if (Files.exists(file))
        throw new RefusedException(
            Refusal.of(RefusalCode.NOT_EMPTY, "%s exists".formatted(file))
                .attempted("write a recovery kit")
                .next("choose a new file name; the older kit remains usable"));
      Path group = shell.layout().directory();
      KitKey key = passphrase.groupKey(shell, "write " + file);
      RecoveryKit kit = RecoveryKit.of(group, shell.time().now());
      byte[] content = kit.encrypted(key, shell.time().random());
      try (PathHandle directory = PathHandle.directory(file.toAbsolutePath().getParent());
          FileChannel out = directory.createFile(file.getFileName().toString())) {
        Channels.newOutputStream(out).write(content);
        out.force(true);
        directory.sync();
      }
      List<String> archives = store(key, content);
      Answer answer = new Answer(file.toString(), kit.files().size(), archives, null, List.of());
      shell.output().object(answer, () -> text(answer));
      return 0;
    }

    private static String text(Answer answer) {
      String kit =
          "%s contains the group's keys. Store this file on another host, and remember the passphrase"
              .formatted(answer.path());
      return answer.archives().isEmpty()
          ? kit
          : kit + "\ncopies: on the disks of " + String.join(", ", answer.archives());
    }
  }

  /**
   * @param archives the archives of this host whose kit has the new passphrase
   * @param buckets the buckets that get a kit with the new passphrase
   */
  record PassphraseChanged(List<String> archives, List<String> buckets) {}

  @Command(
      name = "passphrase",
      description =
          "Set a new passphrase for the recovery kit. The copies on archives and in buckets are replaced. Kit files that you wrote earlier keep their old passphrase. You do not need the old passphrase.",
      footer = "  backstay kit passphrase")
  static final class ChangePassphrase extends Kit {
    @Override
    public Integer call() throws Exception {
      String attempted = "change the recovery kit's passphrase";
      requireFirstHost(attempted, "passphrase");
      List<String> buckets = new BucketFiles(shell.layout()).names();
      Optional<BucketSetup> setup =
          buckets.isEmpty() ? Optional.empty() : Optional.of(shell.localGroup().buckets());
      KitKey key = KitKey.of(passphrase.readNewTwice(shell, attempted), shell.time().random());
      RecoveryKit kit = RecoveryKit.of(shell.layout().directory(), shell.time().now());
      List<String> archives = store(key, kit.encrypted(key, shell.time().random()));
      Map<String, String> missed = setup.isPresent() ? setup.get().share() : Map.of();
      missed.forEach((archive, why) ->
          shell.note(
              "%s gets the new kit within an hour of its return: %s".formatted(archive, why)));
      print(new PassphraseChanged(archives, buckets), ChangePassphrase::text);
      return missed.isEmpty() ? 0 : Failure.EXIT_PARTIAL;
    }

    private static String text(PassphraseChanged changed) {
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
  static final class Restore extends Kit {
    @Parameters(
        arity = "0..1",
        paramLabel = "FILE|URL",
        description =
            "The recovery kit, or the address of a bucket that has one. If a newer kit with the same passphrase is found on an archive's"
                + " disk (under 'servers' in the group's directory), that kit is used instead of a file.")
    private String source;

    @Mixin private LoneBucketOptions bucket;

    /**
     * @param name the file or the bucket, for people
     * @param file empty for a bucket
     */
    private record Opened(String name, Optional<Path> file, KitKey key, RecoveryKit kit) {}

    @Override
    public Integer call() throws Exception {
      OwnDirectory.require(
          shell.layout().directory()); // The group's keys will be written to this directory.
      Opened newest = newest();
      requireSameGroup(newest.kit());
      if (AuthorityMove.isPossible(shell.layout())) return moveAuthority(newest);
      boolean isNewPlace = !KeptFile.isWhole(shell.layout().groupFile());
      boolean takesOver = TakeOver.isPossible(shell.layout());
      if (isNewPlace || takesOver)
        new CopiesElsewhere(shell.time()).fetch(newest.kit(), newest.file(), shell.layout());
      RemovedSince since = RemovedSince.find(shell.layout(), newest.kit());
      RecoveryKit kit = since.outOf(newest.kit());
      int missing = takesOver ? takeOver(kit, newest.key()) : restoreFiles(kit, isNewPlace);
      if (isNewPlace)
        new LostCatalog(shell.layout(), GroupFile.read(shell.layout()))
            .beginAgain(shell.time().now());
      newest.key().write(shell.layout().directory());
      shell.layout().make(); // A kit has no directory for the log of this command.
      List<String> removed =
          Stream.concat(since.servers().stream(), since.volumes().stream()).toList();
      // In other cases the group keeps its server list, so removed servers stay removed.
      Instant until = isNewPlace || takesOver ? since.until() : null;
      Answer answer = new Answer(newest.name(), missing, List.of(), until, removed);
      shell.output().object(answer, () -> text(answer));
      return 0;
    }

    private int moveAuthority(Opened opened)
        throws IOException, InterruptedException, RefusedException {
      String former = GroupFile.read(shell.layout()).catalog().node();
      AuthorityMove.Moved moved =
          new AuthorityMove(
                  shell.layout(), shell.localGroup().processes(), opened.kit(), shell.time())
              .run(opened.key(), shell::note);
      print(
          new Answer(opened.name(), moved.files(), List.of(), null, List.of()),
          answer ->
              "this is now the first host, with the keys from %s%nnext: %s"
                  .formatted(
                      answer.path(),
                      moved.hasLeader()
                          ? "backstay doctor; to replace the lost host: backstay host invite "
                              + former
                          : "the catalog has no leader; if its other hosts are lost: backstay catalog recover"));
      return 0;
    }

    private static String text(Answer answer) {
      List<String> lines = new ArrayList<>();
      lines.add("restored %d missing files from %s".formatted(answer.files(), answer.path()));
      if (!answer.removed().isEmpty())
        lines.add(
            "not restored because they have since been removed: "
                + String.join(", ", answer.removed()));
      if (answer.until() != null)
        lines.add(
            "servers, volumes and approved paths that were removed after %s have reappeared; check 'backstay server list' and 'backstay volume list'"
                .formatted(answer.until().truncatedTo(ChronoUnit.SECONDS)));
      lines.add("next: backstay recover run");
      return String.join(System.lineSeparator(), lines);
    }

    /** An older kit may contain obsolete files, such as those of a removed server (rule U11). */
    private int restoreFiles(RecoveryKit kit, boolean isNewPlace) throws IOException {
      Path group = shell.layout().directory();
      if (isNewPlace) return kit.restore(group).size();
      return kit.restore(group, new GroupFiles(shell.layout()).missing()).size();
    }

    private int takeOver(RecoveryKit kit, KitKey key)
        throws IOException, InterruptedException, RefusedException {
      LocalGroup group = shell.localGroup();
      return new TakeOver(shell.layout(), group.processes(), kit, shell.time())
          .run(key, group.connection(), shell::note);
    }

    private void requireSameGroup(RecoveryKit kit) throws IOException, RefusedException {
      if (!KeptFile.isWhole(shell.layout().groupFile())) return;
      String here = GroupFile.read(shell.layout()).group();
      if (kit.group().equals(here)) return;
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_GROUP, "the recovery kit belongs to another group")
              .attempted("restore the files of " + shell.layout().directory())
              .found(
                  "a kit for %s, but this directory contains group %s".formatted(kit.group(), here))
              .next("use the kit for this group, or choose another directory with --dir"));
    }

    private Opened fromBucket() throws IOException, RefusedException {
      try (LoneBucket opened = bucket.open(shell, source, passphrase)) {
        LoneBucket.Kit kit = opened.kit();
        return new Opened(source, Optional.empty(), kit.key(), kit.content());
      }
    }

    private Opened newest() throws IOException, RefusedException {
      if (source != null && StoreOptions.isAddress(source)) return fromBucket();
      Path file = source == null ? null : Path.of(source);
      List<Path> files = new ArrayList<>(KitCopies.files(shell.layout()));
      if (file != null) files.addFirst(file);
      if (files.isEmpty())
        throw new RefusedException(
            Refusal.of(RefusalCode.BAD_INPUT, "no recovery kit was found")
                .attempted("find a recovery kit on an archive's disk")
                .found("none in %s/*".formatted(shell.layout().servers()))
                .next(
                    "mount an archive's disk there, or specify the kit file: backstay kit"
                        + " restore FILE"));
      char[] typed = passphrase.read(shell, "read " + files.getFirst());
      List<Opened> opened = new ArrayList<>();
      Optional<RefusedException> refused = Optional.empty();
      for (Path one : files) {
        try {
          byte[] content = SmallFile.read(one.equals(file) ? one.toRealPath() : one);
          KitKey key = RecoveryKit.key(content, typed);
          Opened candidate =
              new Opened(
                  one.toString(), Optional.of(one), key, RecoveryKit.decrypted(content, key));
          boolean isSameGroup =
              opened.isEmpty() || candidate.kit().group().equals(opened.getFirst().kit().group());
          if (isSameGroup) opened.add(candidate);
        } catch (RefusedException e) {
          // If the user specified this kit, do not fall back: other kits may belong to another
          // group.
          if (one.equals(file)) throw e;
          if (refused.isEmpty()) refused = Optional.of(e);
        }
      }
      return opened.stream()
          .max(Comparator.comparing(one -> one.kit().made()))
          .orElseThrow(refused::orElseThrow);
    }
  }
}
