package io.backstay.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Links in documents must point to existing files and headings. */
class DocumentLinksIT {
  private static final Pattern CODE = Pattern.compile("`([^`]+)`");
  private static final Pattern LINK = Pattern.compile("\\]\\(([^)#\\s]*)(?:#([^)]*))?\\)");

  @Test
  void everyLinkInTheDocumentsResolves() throws IOException {
    List<String> dead = new ArrayList<>();
    for (Path document : documents()) {
      for (Matcher link = LINK.matcher(Files.readString(document)); link.find(); ) {
        String to = link.group(1);
        if (to.contains("://")) continue;
        Path target = to.isEmpty() ? document : document.resolveSibling(to);
        String anchor = link.group(2);
        if (!Files.exists(target) || (anchor != null && !anchors(target).contains(anchor))) {
          dead.add(Codebase.root().relativize(document) + " -> " + link.group());
        }
      }
    }
    assertThat(dead).isEmpty();
  }

  @Test
  void everyClassNamedInTheMainPathsExists() throws IOException {
    Set<String> known =
        Codebase.sources("main").keySet().stream()
            .map(file -> Path.of(file).getFileName().toString().replace(".java", ""))
            .collect(Collectors.toSet());
    String text = Files.readString(Codebase.root().resolve("docs/contributing/main-paths.md"));
    for (String line : text.lines().filter(row -> row.startsWith("Classes")).toList())
      assertThat(CODE.matcher(line).results().map(name -> name.group(1)))
          .as(line)
          .allMatch(name -> known.contains(name) || name.startsWith("io.backstay."));
  }

  private static List<String> anchors(Path document) throws IOException {
    return Files.readAllLines(document).stream()
        .filter(line -> line.matches("#+ .*"))
        .map(
            line -> line.replaceAll("^#+ |[^\\w -]", "").replace(' ', '-').toLowerCase(Locale.ROOT))
        .toList();
  }

  private static List<Path> documents() throws IOException {
    try (Stream<Path> top = Files.list(Codebase.root());
        Stream<Path> docs = Files.walk(Codebase.root().resolve("docs"))) {
      return Stream.concat(top, docs).filter(file -> file.toString().endsWith(".md")).toList();
    }
  }
}
