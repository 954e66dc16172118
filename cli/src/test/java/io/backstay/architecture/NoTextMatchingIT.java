package io.backstay.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * Code must not make decisions by searching human-readable text: one changed word would break a
 * recovery. Source files that have to parse another program's output are listed in
 * text-matching-exceptions.txt.
 */
class NoTextMatchingIT {
  private static final Pattern SEARCH =
      Pattern.compile(
          "(?:contains|startsWith|endsWith|indexOf|matches|replaceAll|split|Pattern\\.compile)"
              + "\\(\\s*\"((?:[^\"\\\\]|\\\\.)*)\"");

  /** Two words, an option of Backstay, or joined commands. */
  private static final Pattern SENTENCE = Pattern.compile("[a-z]{2,} [a-z]{2,}|--[a-z]{2,}|&&");

  @Test
  void programsDoNotParseMessageText() {
    Map<String, Set<String>> found = new TreeMap<>();
    Set<String> allowed = Codebase.exceptions("text-matching-exceptions.txt").keySet();
    for (Map.Entry<String, String> source : Codebase.sources("main").entrySet()) {
      String file = source.getKey().replaceFirst(".*/", "").replace(".java", "");
      Matcher search = SEARCH.matcher(source.getValue());
      while (search.find())
        if (SENTENCE.matcher(search.group(1)).find())
          found.computeIfAbsent(file, _ -> new TreeSet<>()).add(search.group(1));
    }
    assertThat(found.keySet()).as("%s", found).containsExactlyInAnyOrderElementsOf(allowed);
  }

  @Test
  void aSearchInMessageTextIsDetected() {
    for (String code :
        List.of(
            "why.contains(\"volume accept-loss\")",
            "why.contains(\"--in-place\")",
            "next.split(\" && \", -1)")) {
      Matcher search = SEARCH.matcher(code);
      assertThat(search.find() && SENTENCE.matcher(search.group(1)).find()).as(code).isTrue();
    }
  }
}
