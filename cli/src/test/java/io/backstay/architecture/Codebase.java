package io.backstay.architecture;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The input of the house rules: the classes of the product, the sources, and the lists of
 * exceptions.
 */
final class Codebase {

  /** In a Maven reactor, a module is either a directory of classes or a jar. */
  private static final Pattern MODULE_OF_LOCATION =
      Pattern.compile("/([a-z-]+)/target/(?:classes/|app/backstay\\.jar|backstay-[^/]*\\.jar)");

  private static final class ProductionClasses {
    static final JavaClasses CLASSES =
        new ClassFileImporter()
            .withImportOption(location ->
                !location.contains("/test-classes/") && !location.contains("-tests.jar"))
            .importPackages("io.backstay");
  }

  private Codebase() {}

  /** All classes of the product's modules, without their tests. */
  static JavaClasses classes() {
    return ProductionClasses.CLASSES;
  }

  /** The module that contains a class of Backstay. */
  static String moduleOf(JavaClass type) {
    URI uri = type.getSource().orElseThrow().getUri();
    Matcher matcher = MODULE_OF_LOCATION.matcher(uri.toString());
    if (!matcher.find()) {
      throw new IllegalStateException("of which module is " + type.getName() + " at " + uri + "?");
    }
    return matcher.group(1);
  }

  /** The top-level class that encloses a type, since exceptions are given per source file. */
  static String fileOf(JavaClass type) {
    String name = type.getName();
    int nested = name.indexOf('$');
    return nested < 0 ? name : name.substring(0, nested);
  }

  static Path root() {
    String given = System.getProperty("backstay.root");
    Path at = Path.of(given == null ? "" : given).toAbsolutePath();
    while (at != null && !Files.isDirectory(at.resolve("wire-protocol"))) {
      at = at.getParent();
    }
    if (at == null) {
      throw new IllegalStateException("run inside the tree, or set -Dbackstay.root");
    }
    return at;
  }

  /** All Java sources below {@code src/PART} of every module, by their path below the root. */
  static Map<String, String> sources(String part) {
    Map<String, String> sources = new TreeMap<>();
    try (Stream<Path> modules = Files.walk(root(), 2)) {
      for (Path module : modules.filter(m -> Files.exists(m.resolve("pom.xml"))).toList()) {
        Path folder = module.resolve("src").resolve(part);
        if (Files.isDirectory(folder)) {
          readSources(folder, sources);
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return sources;
  }

  private static void readSources(Path folder, Map<String, String> into) throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.filter(f -> f.toString().endsWith(".java")).toList()) {
        into.put(root().relativize(file).toString(), Files.readString(file));
      }
    }
  }

  /**
   * Reads a list of exceptions: a map from the first word of each line to the rest. # starts a
   * comment.
   */
  static Map<String, String> exceptions(String list) {
    Map<String, String> entries = new TreeMap<>();
    Path file = root().resolve("cli/src/test/resources/architecture").resolve(list);
    try {
      for (String line : Files.readAllLines(file)) {
        if (!line.isBlank() && !line.startsWith("#")) {
          String[] parts = line.strip().split("\\s+", 2);
          entries.put(parts[0], parts.length > 1 ? parts[1] : "");
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return entries;
  }
}
