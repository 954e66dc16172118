package io.backstay.twin;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.ServiceLoader;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.platform.launcher.PostDiscoveryFilter;

/** The fixed set and the shares together run everything, and nothing twice. */
class SelectionTest {
  private static final Selection FIXED = new Selection.Fixed();
  private static final List<Selection.Share> SHARES =
      IntStream.rangeClosed(1, Selection.SHARES).mapToObj(Selection.Share::new).toList();
  private static final List<Selection> PARTS =
      Stream.<Selection>concat(Stream.of(FIXED), SHARES.stream()).toList();

  interface Mixed {
    void ordinary();

    @Extra
    void extra();

    @Sampled
    void sampled();

    @Extra
    @Sampled
    void extraSampled();
  }

  @Extra
  interface Whole {
    void one();

    void another();
  }

  private static List<Selection> partsThatRun(Class<?> type, String name) throws Exception {
    Method test = type.getMethod(name);
    assertThat(SelectionFilter.includes(new Selection.All(), type, test)).isTrue();
    return PARTS.stream().filter(part -> SelectionFilter.includes(part, type, test)).toList();
  }

  @Test
  void aTestRunsInTheFixedSetOrInOneShare() throws Exception {
    assertThat(partsThatRun(Mixed.class, "ordinary")).containsExactly(FIXED);
    assertThat(partsThatRun(Mixed.class, "extra")).hasSize(1).doesNotContain(FIXED);
  }

  @Test
  void anExtraClassStaysTogether() throws Exception {
    assertThat(partsThatRun(Whole.class, "one"))
        .hasSize(1)
        .doesNotContain(FIXED)
        .isEqualTo(partsThatRun(Whole.class, "another"));
  }

  @Test
  void aSampledTestRunsInEveryShare() throws Exception {
    assertThat(partsThatRun(Mixed.class, "sampled")).isEqualTo(PARTS);
    assertThat(partsThatRun(Mixed.class, "extraSampled")).isEqualTo(SHARES);
  }

  @Test
  void eachCaseRunsOnceAndAPinnedOneInTheFixedSet() {
    List<Integer> cases = IntStream.range(0, 50).boxed().toList();
    assertThat(Sample.of(FIXED, cases, 3, one -> one == 7)).hasSize(4).contains(7);
    assertThat(PARTS.stream().flatMap(part -> Sample.of(part, cases, 3, one -> one == 7).stream()))
        .containsExactlyInAnyOrderElementsOf(cases);
  }

  @Test
  void eachSeedRunsOnce() {
    assertThat(PARTS.stream().flatMapToLong(part -> Sample.ofSeeds(part, 100, 5)).toArray())
        .isEqualTo(Sample.ofSeeds(new Selection.All(), 100, 5).toArray());
  }

  @Test
  void junitFindsTheFilter() {
    assertThat(ServiceLoader.load(PostDiscoveryFilter.class))
        .hasAtLeastOneElementOfType(SelectionFilter.class);
  }

  @Test
  void theLauncherKnowsTheNumberOfShares() throws IOException {
    assertThat(Files.readString(Path.of(System.getProperty("backstay.root"), "deployment/test.sh")))
        .contains("readonly shares=%d ".formatted(Selection.SHARES));
  }
}
