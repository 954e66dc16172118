package io.backstay.administration;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.command.GroupConnection;
import io.backstay.command.Shell;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.group.GroupFiles;
import io.backstay.group.KitCopies;
import io.backstay.group.OwnDirectory;
import io.backstay.group.RemovedSince;
import io.backstay.host.CopiesElsewhere;
import io.backstay.host.TakeOver;
import io.backstay.kit.KeptFile;
import io.backstay.kit.KitKey;
import io.backstay.kit.Passphrase;
import io.backstay.kit.RecoveryKit;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.supervisor.Group;
import io.backstay.supervisor.LostCatalog;
import java.io.Console;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code kit write | restore}. */
@Command(
    name = "kit",
    description =
        "Save the keys and the configuration of the group in one encrypted file, the "
            + "recovery kit. If this machine is lost, the group's data are useless without "
            + "them. Store the file elsewhere. Each archive gets a copy, too.",
    footer = {
      "  backstay kit write /media/usb/backstay.kit",
      "  backstay kit restore backstay.kit"
    })
public final class KitCommands {
  private static final FileAttribute<Set<PosixFilePermission>> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  private KitCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new KitCommands())
        .addSubcommand(new Write().in(shell))
        .addSubcommand(new Restore().in(shell));
  }

  /** Common part of both commands. */
  abstract static class Kit extends ShellCommand {
    @Option(
        names = "--passphrase-file",
        paramLabel = "FILE",
        description = "File whose first line is the passphrase. Default: you are asked.")
    private Path passphraseFile;

    char[] passphrase(String attempted) throws IOException, RefusedException {
      char[] typed = null;
      if (passphraseFile != null) {
        typed = Files.readAllLines(passphraseFile).stream().findFirst().orElse("").toCharArray();
      } else {
        Console console = shell.answers() ? System.console() : null;
        if (console != null) typed = console.readPassword("Passphrase of the recovery kit: ");
      }
      if (typed != null) return typed;
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "there is no passphrase")
              .attempted(attempted)
              .next("add --passphrase-file FILE"));
    }
  }

  /**
   * @param path of the kit
   * @param files number of files in the kit, or of files that were missing in the group's directory
   * @param archives that got a copy of it
   * @param until only for a restore: what was removed from the group until then stays removed, and
   *     what was removed later is back
   * @param removed servers and volumes that the kit has, and that were removed since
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
          "Write the recovery kit. The copies at the archives follow all later changes of the"
              + " group, with the same passphrase.",
      footer = "  backstay kit write /media/usb/backstay.kit")
  static final class Write extends Kit {
    @Parameters(paramLabel = "FILE", description = "The file to write.")
    private Path file;

    @Override
    public Integer call() throws Exception {
      GroupFile here = shell.localGroup().read();
      // Such a kit would be useless, and would replace the real one at this host's archives.
      if (!here.isOfFirstHost())
        throw new RefusedException(
            Refusal.of(RefusalCode.WRONG_STATE, "only the first host has the keys of the group")
                .attempted("write a recovery kit")
                .next("ssh %s backstay kit write FILE".formatted(here.catalog().host())));
      if (Files.exists(file))
        throw new RefusedException(
            Refusal.of(RefusalCode.NOT_EMPTY, "%s exists".formatted(file))
                .attempted("write a recovery kit")
                .next("give a new name; an older kit stays useful"));
      Path group = shell.layout().directory();
      KitKey key = KitKey.of(strongPassphrase(), shell.time().random());
      RecoveryKit kit = RecoveryKit.of(group, shell.time().now());
      byte[] content = kit.encrypted(key, shell.time().random());
      // Opened only once: in a directory of another user, the name may be a link a moment later.
      var how =
          Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE, StandardOpenOption.SYNC);
      try (var out = Channels.newOutputStream(Files.newByteChannel(file, how, OWNER_ONLY))) {
        out.write(content);
      }
      // The kit is written before the copies, because the supervisor replaces copies that have the
      // group's own key.
      key.write(group);
      List<String> archives = new KitCopies(shell.layout(), shell.time()).write(content);
      Answer answer = new Answer(file.toString(), kit.files().size(), archives, null, List.of());
      shell.output().object(answer, () -> text(answer));
      return 0;
    }

    private char[] strongPassphrase() throws IOException, RefusedException {
      char[] chosen = passphrase("write " + file);
      Optional<String> weakness = Passphrase.weakness(chosen);
      if (weakness.isEmpty()) return chosen;
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, weakness.get())
              .attempted("write " + file)
              .next("choose four or more words that do not belong together"));
    }

    private static String text(Answer answer) {
      String kit =
          "%s has the keys of the group. Store it on another machine, and remember the passphrase"
              .formatted(answer.path());
      return answer.archives().isEmpty()
          ? kit
          : kit + "\ncopies: on the disks of " + String.join(", ", answer.archives());
    }
  }

  @Command(
      name = "restore",
      description =
          "Put missing and damaged keys and configuration back into the group's directory. Other"
              + " files stay. On a host that joined a group whose first host is lost, this host"
              + " takes over. Then run 'backstay recover run'.",
      footer = "  backstay kit restore /media/usb/backstay.kit")
  static final class Restore extends Kit {
    @Parameters(
        arity = "0..1",
        paramLabel = "FILE",
        description =
            "The recovery kit. A newer one with the same passphrase is used instead if it is on the"
                + " disk of an archive under 'servers' in the group's directory.")
    private Path file;

    /** A kit that the passphrase opens. */
    private record Opened(Path path, KitKey key, RecoveryKit kit) {}

    @Override
    public Integer call() throws Exception {
      OwnDirectory.require(shell.layout().directory()); // It gets all keys.
      Opened newest = newest();
      requireSameGroup(newest.kit());
      boolean isNewPlace = !KeptFile.isWhole(shell.layout().groupFile());
      boolean takesOver = TakeOver.isPossible(shell.layout());
      if (isNewPlace || takesOver)
        new CopiesElsewhere(shell.time()).fetch(newest.kit(), shell.layout());
      RemovedSince since = RemovedSince.find(shell.layout(), newest.kit());
      RecoveryKit kit = since.outOf(newest.kit());
      int missing = takesOver ? takeOver(kit, newest.key()) : restoreFiles(kit, isNewPlace);
      if (isNewPlace)
        new LostCatalog(shell.layout(), GroupFile.read(shell.layout()))
            .beginAgain(shell.time().now());
      newest.key().write(shell.layout().directory());
      List<String> removed =
          Stream.concat(since.servers().stream(), since.volumes().stream()).toList();
      // Otherwise, the group still has its own list of servers.
      Instant until = isNewPlace || takesOver ? since.until() : null;
      Answer answer = new Answer(newest.path().toString(), missing, List.of(), until, removed);
      shell.output().object(answer, () -> text(answer));
      return 0;
    }

    private static String text(Answer answer) {
      List<String> lines = new ArrayList<>();
      lines.add(
          "%d files were missing and are back, from %s".formatted(answer.files(), answer.path()));
      if (!answer.removed().isEmpty())
        lines.add("removed since, and not brought back: " + String.join(", ", answer.removed()));
      if (answer.until() != null)
        lines.add(
            "servers, volumes and approved paths that were removed after %s are back; look at 'backstay server list' and 'backstay volume list'"
                .formatted(answer.until().truncatedTo(ChronoUnit.SECONDS)));
      lines.add("next: backstay recover run");
      return String.join(System.lineSeparator(), lines);
    }

    /** An older kit has files that were removed since, such as those of a server (rule U11). */
    private int restoreFiles(RecoveryKit kit, boolean isNewPlace) throws IOException {
      Path group = shell.layout().directory();
      if (isNewPlace) return kit.restore(group).size();
      return kit.restore(group, new GroupFiles(shell.layout()).missing()).size();
    }

    private int takeOver(RecoveryKit kit, KitKey key)
        throws IOException, InterruptedException, RefusedException {
      Group processes = new Group(shell.layout(), shell.launch(), shell.time());
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        return new TakeOver(shell.layout(), processes, kit, shell.time())
            .run(key, connection, message -> shell.output().say("backstay: " + message));
      }
    }

    private void requireSameGroup(RecoveryKit kit) throws IOException, RefusedException {
      if (!KeptFile.isWhole(shell.layout().groupFile())) return;
      String here = GroupFile.read(shell.layout()).group();
      if (kit.group().equals(here)) return;
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_GROUP, "the recovery kit is of another group")
              .attempted("restore the files of " + shell.layout().directory())
              .found("a kit of %s; the group here is %s".formatted(kit.group(), here))
              .next("give its own kit, or another directory: --dir"));
    }

    private Opened newest() throws IOException, RefusedException {
      List<Path> files = new ArrayList<>(KitCopies.files(shell.layout()));
      if (file != null) files.addFirst(file);
      if (files.isEmpty())
        throw new RefusedException(
            Refusal.of(RefusalCode.BAD_INPUT, "there is no recovery kit")
                .attempted("find one on the disk of an archive")
                .found("none in %s/*".formatted(shell.layout().servers()))
                .next(
                    "mount the disk of an archive there, or name the file: backstay kit restore"
                        + " FILE"));
      char[] passphrase = passphrase("read " + files.getFirst());
      List<Opened> opened = new ArrayList<>();
      Optional<RefusedException> refused = Optional.empty();
      for (Path one : files) {
        try {
          byte[] content = Files.readAllBytes(one);
          KitKey key = RecoveryKit.key(content, passphrase);
          Opened its = new Opened(one, key, RecoveryKit.decrypted(content, key));
          boolean isSameGroup =
              opened.isEmpty() || its.kit().group().equals(opened.getFirst().kit().group());
          if (isSameGroup) opened.add(its);
        } catch (RefusedException e) {
          // A kit that the user named must open: another one may belong to another group.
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
