package io.backstay.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DirectoryObjectStoreIT extends ObjectStoreContract {
  @TempDir Path directory;

  @Override
  ObjectStore open() {
    return new DirectoryObjectStore(directory, Env.system());
  }

  @Test
  void aMissingDirectoryIsNotCreatedAndItsObjectsDoNotCountAsLost() {
    ObjectStore store = new DirectoryObjectStore(directory.resolve("unmounted"), Env.system());
    for (ThrowingCallable request :
        List.<ThrowingCallable>of(
            () -> put(store, "kits/a/1", "text"),
            () -> store.requireExists(new ObjectRef("kits/a/1", "", 4))))
      assertThatThrownBy(request)
          .isInstanceOfSatisfying(
              BucketException.class,
              e -> assertThat(e.error().code()).isEqualTo(ErrorCode.NOT_FOUND));
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void nothingIsWrittenToAMountPointOnceItsDiskIsGone() throws IOException {
    Path mountPoint = Files.createDirectory(directory.resolve("usb"));
    ObjectStore store = new DirectoryObjectStore(mountPoint, Env.system());
    put(store, EncryptedBucket.MARKER + "0123456789abcdef", "text");
    ObjectRef piece = put(store, "pieces/a/1", "text");
    Files.move(mountPoint, directory.resolve("unplugged"));
    Files.createDirectory(mountPoint);

    assertThatThrownBy(() -> put(store, "pieces/a/2", "text")).hasMessageContaining("disappeared");
    assertThatThrownBy(() -> store.requireExists(piece)).hasMessageContaining("disappeared");
    assertThat(mountPoint).isEmptyDirectory();
  }

  @Test
  void aForgedNameCannotLeaveTheDirectory() throws IOException {
    Files.writeString(directory.resolve("secret"), "text");
    ObjectStore store =
        new DirectoryObjectStore(Files.createDirectory(directory.resolve("bucket")), Env.system());
    assertDamage(
        () -> text(store, new ObjectRef("../secret", "", 4)), "is not the name of an object");
  }

  /** Rule U5: the owner of a share could make root delete any file. */
  @Test
  void nothingBehindALinkIsReadWrittenOrDeleted() throws IOException {
    String name = "0123456789abcdef";
    Path outside = Files.createDirectory(directory.resolve("outside"));
    Files.writeString(outside.resolve(name), "text");
    Path share = Files.createDirectory(directory.resolve("share"));
    Files.createSymbolicLink(share.resolve("probes"), outside);
    ObjectStore store = new DirectoryObjectStore(share, Env.system());
    ObjectRef object = new ObjectRef(EncryptedBucket.PROBES + name, "", 4);
    EncryptedBucket bucket =
        new EncryptedBucket(
            store, new BucketEncryptionKey(BucketEncryptionKey.generate()), Env.system());

    for (ThrowingCallable request :
        List.<ThrowingCallable>of(
            () -> bucket.tryDeleteAllVersions(EncryptedBucket.PROBES),
            () -> store.delete(object),
            () -> text(store, object),
            () -> put(store, EncryptedBucket.PROBES + "new", "text")))
      assertThatThrownBy(request)
          .isInstanceOfSatisfying(
              BucketException.class, e -> assertThat(e.error().found()).contains("symbolic link"));

    assertThat(listed(store, "")).isEmpty();
    assertThat(outside.toFile().list()).containsExactly(name);
  }
}
