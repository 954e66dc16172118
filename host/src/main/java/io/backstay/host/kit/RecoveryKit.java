package io.backstay.host.kit;

import io.backstay.authority.Pem;
import io.backstay.authority.SignatureVerifier;
import io.backstay.device.FileDirectory;
import io.backstay.files.GuestPaths;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.pki.ArchiveKey;
import io.backstay.pki.KitTrailer;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Cbor;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * The files that are needed to use the data of a group: its certificate authority, certificates and
 * configuration, and the operator's copy of the catalog.
 *
 * <pre>
 *  off  size  field
 *    0     8  "BKKIT 3\n"
 *    8    16  salt of the {@link KitKey}
 *   24    12  nonce
 *   36     n  AES-256-GCM of a ZIP archive, whose entry "made" holds the time; the first 36
 *             bytes are authenticated, too
 * 36+n        a {@link KitTrailer}, if the kit has a passphrase and keys of archives
 * </pre>
 *
 * @param createdAt when the files were read
 * @param files by path relative to the group's directory
 */
public record RecoveryKit(Instant createdAt, SortedMap<String, byte[]> files) {
  private static final int VERSION = 3;
  private static final Pattern ANY_MAGIC = Pattern.compile("BKKIT (\\d)\n");
  private static final byte[] MAGIC =
      ("BKKIT " + VERSION + "\n").getBytes(StandardCharsets.US_ASCII);
  private static final int NONCE_BYTES = 12;
  private static final int HEADER_BYTES = MAGIC.length + KitKey.SALT_BYTES + NONCE_BYTES;
  private static final List<String> INCLUDED_PATHS =
      List.of(
          "group.json",
          "ca",
          "certs",
          "configs",
          "operator",
          "notify.json",
          ArchiveKeyStore.DIRECTORY);
  private static final String CREATED_ENTRY = "made";

  private static final int UNPACKED_BYTES_MAX = 96 << 20;

  private static final String DAMAGED = ".damaged";

  /** Ignored when comparing kits: this file changes constantly, and every server has a copy. */
  private static final String CATALOG_COPY = "operator/catalog-copy";

  /** Creates a kit from the files in a group's directory. */
  public static RecoveryKit fromGroupDirectory(Path group, Instant now) throws IOException {
    SortedMap<String, byte[]> files = new TreeMap<>();
    for (String name : INCLUDED_PATHS) {
      if (!Files.exists(group.resolve(name))) continue;
      // The server user can create links in the shared directory, and can even replace its
      // subdirectories with links.
      boolean isShared = name.equals(KitSourceFile.SHARED);
      try (Stream<Path> all = Files.walk(group.resolve(name), isShared ? 1 : Integer.MAX_VALUE)) {
        for (Path file : all.filter(RecoveryKit::isIncluded).toList())
          if (!isShared || !Files.isSymbolicLink(file))
            files.put(group.relativize(file).toString(), KitSourceFile.read(file));
      } catch (UncheckedIOException e) {
        throw e.getCause(); // A file vanished during the walk.
      }
    }
    return new RecoveryKit(now, files);
  }

  private static boolean isIncluded(Path file) {
    String name = file.getFileName().toString();
    return Files.isRegularFile(file) && !name.contains(".tmp") && !name.endsWith(DAMAGED);
  }

  /** The id of the group. */
  public String groupId() throws IOException {
    return Cbor.jsonMapper().readTree(files.get("group.json")).path("group").asText();
  }

  /** Checks the signatures of the kit's group. */
  public SignatureVerifier signatureVerifier() throws IOException {
    return new SignatureVerifier(
        groupId(), Pem.parseCertificate(files.get("ca/ca.crt"), "the recovery kit"));
  }

  /** The catalog's records at the time the kit was created. Their revision is the kit's version. */
  public Optional<CatalogCopy> catalogCopy() {
    return Optional.ofNullable(files.get(CATALOG_COPY))
        .flatMap(file -> CatalogCopy.decodeIfValid(file, "a recovery kit"));
  }

  /** Whether both kits have the same files, apart from the copy of the catalog. */
  public boolean hasSameFiles(RecoveryKit other) {
    SortedMap<String, byte[]> own = new TreeMap<>(files);
    SortedMap<String, byte[]> elements = new TreeMap<>(other.files);
    own.remove(CATALOG_COPY);
    elements.remove(CATALOG_COPY);
    return own.keySet().equals(elements.keySet())
        && own.entrySet().stream()
            .allMatch(file -> Arrays.equals(file.getValue(), elements.get(file.getKey())));
  }

  /** Changes with the files and with the passphrase, but not with the time. */
  public String digest(KitKey key) {
    return Cbor.hash(List.of(files, key.salt()));
  }

  /** This kit with a file added or replaced. */
  public RecoveryKit with(String name, byte[] content) {
    SortedMap<String, byte[]> all = new TreeMap<>(files);
    all.put(name, content);
    return new RecoveryKit(createdAt, all);
  }

  public RecoveryKit with(CatalogCopy catalog) {
    return with(CATALOG_COPY, catalog.encode());
  }

  /** Adds the other kit's archive keys that this one lacks. */
  public RecoveryKit withArchiveKeysOf(RecoveryKit other) {
    SortedMap<String, byte[]> all = new TreeMap<>(files);
    other.archiveKeyFiles().forEach(name -> all.putIfAbsent(name, other.files.get(name)));
    return new RecoveryKit(createdAt, all);
  }

  public RecoveryKit withoutCatalog() {
    SortedMap<String, byte[]> all = new TreeMap<>(files);
    all.remove(CATALOG_COPY);
    return new RecoveryKit(createdAt, all);
  }

  public byte[] encrypt(KitKey key, RandomGenerator random) throws IOException {
    byte[] nonce = new byte[NONCE_BYTES];
    random.nextBytes(nonce);
    byte[] header = ByteBuffer.allocate(HEADER_BYTES).put(MAGIC).put(key.salt()).put(nonce).array();
    ByteArrayOutputStream zipped = new ByteArrayOutputStream();
    try (ZipOutputStream zip = new ZipOutputStream(zipped)) {
      put(zip, CREATED_ENTRY, createdAt.toString().getBytes(StandardCharsets.US_ASCII));
      for (var file : files.entrySet()) put(zip, file.getKey(), file.getValue());
    }
    try {
      byte[] secret = cipher(Cipher.ENCRYPT_MODE, header, key).doFinal(zipped.toByteArray());
      byte[] kit =
          ByteBuffer.allocate(header.length + secret.length).put(header).put(secret).array();
      return key.hasPassphrase() ? KitTrailer.append(kit, archiveKeyIds()) : kit;
    } catch (GeneralSecurityException e) {
      throw new IOException("the kit could not be encrypted", e);
    }
  }

  private List<String> archiveKeyIds() {
    return archiveKeyFiles()
        .flatMap(name -> ArchiveKey.decode(files.get(name)).stream())
        .map(ArchiveKey::id)
        .toList();
  }

  private Stream<String> archiveKeyFiles() {
    return files.keySet().stream()
        .filter(name ->
            name.startsWith(ArchiveKeyStore.DIRECTORY + "/")
                && name.endsWith(ArchiveKeyStore.SUFFIX));
  }

  /** The key files in this kit that are missing or damaged in a group's directory. */
  public List<String> findLostArchiveKeys(Path group) {
    return archiveKeyFiles().filter(name -> !KitSourceFile.isIntact(group.resolve(name))).toList();
  }

  private static void put(ZipOutputStream zip, String name, byte[] content) throws IOException {
    zip.putNextEntry(new ZipEntry(name));
    zip.write(content);
  }

  /**
   * Derives the key of a kit from its passphrase.
   *
   * @throws BackstayException {@code corrupt} if the file is not a kit, {@code unsupported} if
   *     another release wrote it, {@code not-authorised} if it has no passphrase
   */
  public static KitKey deriveKey(byte[] file, char[] passphrase) throws BackstayException {
    byte[] salt = Arrays.copyOfRange(header(file), MAGIC.length, MAGIC.length + KitKey.SALT_BYTES);
    if (!KitKey.hasNoPassphrase(salt)) return KitKey.of(passphrase, salt);
    throw ErrorCode.NOT_AUTHORISED
        .exception("this recovery kit has no passphrase")
        .attempted("read a recovery kit")
        .found("the kit can be decrypted only with recovery-kit.key from the group's directory")
        .next("restore the group's directory from a backup of the host");
  }

  /** Whether the file is a kit that a passphrase protects. */
  public static boolean hasPassphrase(byte[] file) {
    return file.length > HEADER_BYTES
        && Arrays.equals(file, 0, MAGIC.length, MAGIC, 0, MAGIC.length)
        && !KitKey.hasNoPassphrase(
            Arrays.copyOfRange(file, MAGIC.length, MAGIC.length + KitKey.SALT_BYTES));
  }

  /** Whether the kit is intact, and the key decrypts it. */
  public static boolean canDecrypt(KitKey key, byte[] file) throws IOException {
    try {
      open(file, key);
      return true;
    } catch (BackstayException e) {
      return false;
    }
  }

  /** Whether the kit was encrypted with this key. Works even if only the header is intact. */
  public static boolean isEncryptedWith(KitKey key, byte[] file) {
    return file.length >= HEADER_BYTES
        && Arrays.equals(
            key.salt(), 0, KitKey.SALT_BYTES, file, MAGIC.length, MAGIC.length + KitKey.SALT_BYTES);
  }

  /**
   * @throws BackstayException {@code corrupt} if the file is not a kit, {@code unsupported} if
   *     another release wrote it, {@code not-authorised} if the key is wrong
   */
  public static RecoveryKit decrypt(byte[] file, KitKey key) throws BackstayException, IOException {
    return unpack(open(file, key));
  }

  /**
   * @throws BackstayException {@code corrupt} if the archive is invalid or too large, or if a name
   *     leads out of the group's directory
   */
  static RecoveryKit unpack(byte[] zipped) throws BackstayException {
    SortedMap<String, byte[]> files = new TreeMap<>();
    int remainingBytes = UNPACKED_BYTES_MAX;
    try (ZipInputStream zip = new ZipInputStream(new ByteArrayInputStream(zipped))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        byte[] content = zip.readNBytes(remainingBytes + 1);
        remainingBytes -= content.length + entry.getName().length();
        if (remainingBytes < 0
            || entry.getName().isEmpty()
            || !GuestPaths.isNormalized(entry.getName()))
          throw new ZipException("an entry is too large or has an invalid name");
        files.put(entry.getName(), content);
      }
      if (!files.containsKey(CREATED_ENTRY)) throw new ZipException("it has no time");
      return new RecoveryKit(
          Instant.parse(new String(files.remove(CREATED_ENTRY), StandardCharsets.US_ASCII)), files);
    } catch (IOException | IllegalArgumentException | DateTimeParseException e) {
      throw ErrorCode.CORRUPT
          .exception("the content of the recovery kit is invalid")
          .found(String.valueOf(e.getMessage()))
          .next("try another copy of the kit");
    }
  }

  private static byte[] open(byte[] file, KitKey key) throws BackstayException, IOException {
    try {
      return cipher(Cipher.DECRYPT_MODE, header(file), key)
          .doFinal(file, HEADER_BYTES, Math.max(0, KitTrailer.kitBytes(file) - HEADER_BYTES));
    } catch (AEADBadTagException e) {
      throw ErrorCode.NOT_AUTHORISED
          .exception("wrong passphrase, or the file is damaged")
          .attempted("read a recovery kit")
          .next("try another passphrase or another copy of the file");
    } catch (GeneralSecurityException e) {
      throw new IOException("the kit could not be decrypted", e);
    }
  }

  private static byte[] header(byte[] file) throws BackstayException {
    byte[] header = Arrays.copyOf(file, HEADER_BYTES);
    Matcher magic = ANY_MAGIC.matcher(new String(header, StandardCharsets.US_ASCII));
    if (file.length > HEADER_BYTES && magic.lookingAt()) {
      int version = Integer.parseInt(magic.group(1));
      if (version == VERSION) return header;
      throw new BackstayException(
          new UnsupportedFormatException("the recovery kit", version, VERSION)
              .error()
              .attempted("read a recovery kit"));
    }
    throw ErrorCode.CORRUPT
        .exception("this is not a recovery kit")
        .attempted("read a recovery kit")
        .next("specify a file created by 'backstay kit write'");
  }

  private static Cipher cipher(int mode, byte[] header, KitKey key)
      throws GeneralSecurityException {
    byte[] nonce = Arrays.copyOfRange(header, HEADER_BYTES - NONCE_BYTES, HEADER_BYTES);
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
    cipher.init(mode, new SecretKeySpec(key.secret(), "AES"), new GCMParameterSpec(128, nonce));
    cipher.updateAAD(header);
    return cipher;
  }

  /**
   * Restores missing or damaged files in a group's directory.
   *
   * @return the names of the restored files
   */
  public List<String> restore(Path group) throws IOException {
    return restore(
        group,
        files.keySet().stream()
            .filter(name -> !KitSourceFile.isIntact(group.resolve(name)))
            .toList());
  }

  /**
   * Writes these files. Existing files that differ from the kit's are renamed to NAME.damaged.
   *
   * @return the names of the files that were written
   */
  public List<String> restore(Path group, Collection<String> names) throws IOException {
    List<String> restored = new ArrayList<>();
    for (String name : names)
      if (files.containsKey(name) && restore(group, name)) restored.add(name);
    return restored;
  }

  private boolean restore(Path group, String name) throws IOException {
    Path file = group.resolve(name).normalize();
    if (!file.startsWith(group))
      throw new IOException("the kit contains a path outside the group's directory: " + name);
    boolean exists = Files.exists(file);
    if (exists && Arrays.equals(KitSourceFile.read(file), files.get(name))) return false;
    if (exists)
      Files.move(
          file,
          file.resolveSibling(file.getFileName() + DAMAGED),
          StandardCopyOption.REPLACE_EXISTING);
    FileDirectory.openOrCreate(file.getParent())
        .writeAtomically(file.getFileName().toString(), files.get(name));
    return true;
  }
}
