package io.backstay.device;

import io.backstay.platform.UnusablePathException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Iterator;

/**
 * Resolves the symbolic links in a path that will be written, following only links owned by this
 * user or root. Another user could repoint a link at any time, and so use our permissions to
 * overwrite any file.
 */
final class SafeLinkResolver {
  private static final int ROOT = 0;
  private static final int LINKS_MAX = 40; // the same limit as in Linux

  private SafeLinkResolver() {}

  /**
   * Returns the path with all links resolved. The file or device need not exist.
   *
   * @throws UnusablePathException if the path contains a link owned by another user
   */
  static Path resolve(Path absolute) throws IOException {
    ArrayDeque<Path> names = new ArrayDeque<>();
    absolute.forEach(names::add);
    Path at = absolute.getRoot();
    int links = 0;
    while (!names.isEmpty()) {
      Path name = names.remove();
      if (name.toString().equals(".")) continue;
      if (name.toString().equals("..")) {
        at = at.getParent() == null ? at : at.getParent();
        continue;
      }
      Path next = at.resolve(name);
      if (!Files.isSymbolicLink(next)) {
        at = next;
        continue;
      }
      if (++links > LINKS_MAX)
        throw new UnusablePathException("too many symbolic links in " + absolute);
      requireTrusted(next);
      Path target = Files.readSymbolicLink(next);
      if (target.isAbsolute()) at = target.getRoot();
      ArrayDeque<Path> rest = new ArrayDeque<>();
      target.forEach(rest::add);
      for (Iterator<Path> last = rest.descendingIterator(); last.hasNext(); )
        names.addFirst(last.next());
    }
    return at;
  }

  /** Resolves only the directory of the path. The last component is left unchanged. */
  static Path resolveParent(Path absolute) throws IOException {
    return resolve(absolute.getParent()).resolve(absolute.getFileName());
  }

  private static void requireTrusted(Path link) throws IOException {
    int owner = (int) Files.getAttribute(link, "unix:uid", LinkOption.NOFOLLOW_LINKS);
    if (owner == ROOT || owner == currentUid()) return;
    throw new UnusablePathException(
        "%s is a symbolic link owned by user %s, who could change it at any time; specify the link's target instead"
            .formatted(link, Files.getOwner(link, LinkOption.NOFOLLOW_LINKS).getName()));
  }

  static int currentUid() throws IOException {
    return (int) Files.getAttribute(Path.of("/proc/self"), "unix:uid");
  }
}
