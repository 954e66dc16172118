package io.backstay.sim;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.NotDirectoryException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Repeats each change that succeeds in a pool on the host's own disk, where the checks look for an
 * archive's files. The archive never reads this mirror. At each start it is replaced by what the
 * pool has recovered, so the checks see whatever a crash has lost or damaged.
 */
final class PoolMirror implements InvocationHandler {
  private static final String VOLUMES = "volumes";

  /** Default methods that must call the proxy, so that their changes are repeated too. */
  static final Set<String> INHERITED = Set.of("writeAtomically", "withReserveAccess", "unwrap");

  /** The methods that change a directory or a file, or open one. */
  static final Set<String> REPEATED =
      Set.of(
          "child",
          "openForAppend",
          "append",
          "createDevice",
          "openDevice",
          "rename",
          "link",
          "delete",
          "sync",
          "write",
          "zero",
          "extend",
          "allocate",
          "truncate",
          "flush");

  private final SimulatedHost host;
  private final Object real;
  private final Object mirror;

  private PoolMirror(SimulatedHost host, Object real, Object mirror) {
    this.host = host;
    this.real = real;
    this.mirror = mirror;
  }

  /** Renews the mirror, and returns a root that keeps it up to date. */
  static Directory wrap(Directory root, SimulatedHost host) throws IOException {
    // The process may die while it reads, so the old mirror is replaced only afterwards.
    Directory read = new MemoryDisk().directory("/");
    if (root.exists(VOLUMES)) copy(root.child(VOLUMES), read.child(VOLUMES), new HashMap<>());
    return host.inspect(mount -> {
      Directory state = mount.directory(SimulatedHost.STATE);
      state.delete(VOLUMES);
      copy(read, state, new HashMap<>());
      return (Directory) proxy(Directory.class, new PoolMirror(host, root, state));
    });
  }

  /** Directory exposes no inode numbers, so hard links are recognised by content and link count. */
  private record FileKey(ByteBuffer content, int linkCount) {}

  private record CopiedFile(Directory directory, String name) {}

  /**
   * @param incomplete the copied files that do not have all their links yet
   */
  private static void copy(Directory from, Directory to, Map<FileKey, CopiedFile> incomplete)
      throws IOException {
    for (String name : from.list()) {
      Optional<Directory> folder = folder(from, name);
      if (folder.isPresent()) {
        copy(folder.get(), to.child(name), incomplete);
        continue;
      }
      byte[] content = from.read(name);
      FileKey key = new FileKey(ByteBuffer.wrap(content), from.linkCount(name));
      CopiedFile copied = incomplete.remove(key);
      if (copied == null) to.writeAtomically(name, content);
      else to.link(name, copied.directory(), copied.name());
      if (to.linkCount(name) < key.linkCount()) incomplete.put(key, new CopiedFile(to, name));
    }
    to.sync();
  }

  static Optional<Directory> folder(Directory parent, String name) throws IOException {
    try {
      return Optional.of(parent.child(name));
    } catch (NotDirectoryException e) {
      return Optional.empty();
    }
  }

  private static Object proxy(Class<?> type, PoolMirror handler) {
    return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler);
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // A proxy equals only itself.
  public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
    if (method.getName().equals("equals")) return proxy == arguments[0];
    // Encryption aligns its writes only if the device asks for it, and the mirror needs that.
    if (method.getName().equals("alignmentBytes") && host.key().isPresent())
      return method.invoke(mirror);
    if (INHERITED.contains(method.getName()))
      return InvocationHandler.invokeDefault(proxy, method, arguments);
    Object[] same =
        Stream.ofNullable(arguments)
            .flatMap(Stream::of)
            .map(argument -> argument instanceof ByteBuffer bytes ? bytes.duplicate() : argument)
            .toArray();
    if (method.getName().equals("link")) {
      PoolMirror source =
          (PoolMirror) Proxy.getInvocationHandler(((Directory) arguments[1]).unwrap());
      arguments[1] = source.real;
      same[1] = source.mirror;
    }
    Object result;
    try {
      result = method.invoke(real, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
    if (!REPEATED.contains(method.getName())) return result;
    return host.inspect(_ -> {
      try {
        Object mirrorResult = method.invoke(mirror, same);
        return result == null
            ? null
            : proxy(method.getReturnType(), new PoolMirror(host, result, mirrorResult));
      } catch (ReflectiveOperationException e) {
        throw new LinkageError(
            "only the pool accepts %s of %s".formatted(method.getName(), real), e);
      }
    });
  }
}
