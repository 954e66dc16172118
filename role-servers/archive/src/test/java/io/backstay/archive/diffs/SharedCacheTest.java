package io.backstay.archive.diffs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class SharedCacheTest {
  private final SharedCache<Integer, String> recent = new SharedCache<>(100, String::length);
  private final List<Integer> loaded = new ArrayList<>();

  private String one(int key) throws IOException {
    return recent.get(
        key,
        () -> {
          loaded.add(key);
          return "v" + key;
        });
  }

  private void run(int from, int to) throws IOException {
    recent.prefetch(
        IntStream.range(from, to).boxed().toList(),
        number -> {
          for (int i = 0; i < number; i++) loaded.add(from + i);
          return IntStream.range(from, from + number).mapToObj(i -> "v" + i).toList();
        });
  }

  @Test
  void aRunIsLoadedInOneReadUpToTheFirstCachedEntry() throws IOException {
    one(5);
    run(2, 8);
    assertThat(loaded).containsExactly(5, 2, 3, 4);
    for (int key = 2; key < 8; key++) assertThat(one(key)).isEqualTo("v" + key);
    assertThat(loaded).containsExactly(5, 2, 3, 4, 6, 7);
    run(2, 8);
    assertThat(loaded).hasSize(6);
  }

  @Test
  void aReaderWaitsForAFetchInProgress() throws Exception {
    CountDownLatch begun = new CountDownLatch(1);
    CountDownLatch go = new CountDownLatch(1);
    Thread fetching =
        Thread.ofVirtual()
            .start(() -> {
              try {
                recent.prefetch(
                    List.of(1, 2),
                    number -> {
                      begun.countDown();
                      try {
                        go.await();
                      } catch (InterruptedException e) {
                        throw new AssertionError(e);
                      }
                      return List.of("one", "two");
                    });
              } catch (IOException e) {
                throw new AssertionError(e);
              }
            });
    begun.await();
    assertThat(recent.isCached(2)).isFalse();
    CompletableFuture<String> second = new CompletableFuture<>();
    Thread.ofVirtual()
        .start(() -> {
          try {
            second.complete(one(2));
          } catch (IOException e) {
            second.completeExceptionally(e);
          }
        });
    go.countDown();
    assertThat(second.get()).isEqualTo("two");
    fetching.join();
    assertThat(loaded).isEmpty();
    assertThat(recent.isCached(2)).isTrue();
  }

  @Test
  void aFailedFetchIsRetriedByTheReaderThatNeedsIt() throws IOException {
    assertThatThrownBy(() ->
            recent.prefetch(
                List.of(1, 2),
                number -> {
                  throw new IOException("a disk");
                }))
        .hasMessage("a disk");
    assertThat(recent.isCached(1)).isFalse();
    assertThat(one(2)).isEqualTo("v2");
  }

  @Test
  void theOldestEntriesAreEvictedWhenTheCacheIsFull() throws IOException {
    for (int key = 0; key < 60; key++) one(key);
    assertThat(recent.isCached(0)).isFalse();
    assertThat(recent.isCached(59)).isTrue();
  }

  @Test
  void consumedEntriesAreEvictedBeforeOlderOnes() throws IOException {
    one(0);
    one(1);
    recent.markForEviction(1);
    recent.markForEviction(2);
    for (int key = 2; key <= 36; key++) one(key); // 10 with two characters, 27 with three
    assertThat(recent.isCached(1)).isFalse();
    assertThat(recent.isCached(0)).isTrue();
  }

  @Test
  void anEntryInUseIsReleasedWhenItsLastUserLeaves() throws IOException {
    List<String> back = new ArrayList<>();
    SharedCache<Integer, String> releasingCache = new SharedCache<>(10, String::length, back::add);
    releasingCache.withValue(
        1,
        () -> "first",
        outer -> {
          try {
            releasingCache.withValue(
                1, () -> "never", inner -> assertThat(inner).isEqualTo("first"));
            releasingCache.get(2, () -> "second");
          } catch (IOException e) {
            throw new AssertionError(e);
          }
          assertThat(releasingCache.isCached(1)).isFalse();
          assertThat(back).isEmpty();
        });
    assertThat(back).containsExactly("first");
    releasingCache.invalidateIf(key -> true);
    assertThat(back).containsExactly("first", "second");
  }

  @Test
  void anEntryDroppedWhileLoadingIsReleasedOnceLoaded() throws IOException {
    List<String> back = new ArrayList<>();
    SharedCache<Integer, String> releasingCache = new SharedCache<>(100, String::length, back::add);
    releasingCache.prefetch(
        List.of(1, 2, 3),
        number -> {
          releasingCache.invalidateIf(key -> key < 3);
          return List.of("one", "two", "three");
        });
    assertThat(back).containsExactly("one", "two");
    releasingCache.withValue(
        4,
        () -> {
          releasingCache.invalidateIf(key -> key == 4);
          return "four";
        },
        value -> assertThat(back).doesNotContain("four"));
    assertThat(back).containsExactly("one", "two", "four");
    assertThat(releasingCache.isCached(3)).isTrue();
  }

  @Test
  void anEntryThatFailedToLoadIsNotReleased() {
    List<String> back = new ArrayList<>();
    SharedCache<Integer, String> releasingCache = new SharedCache<>(100, String::length, back::add);
    assertThatThrownBy(() ->
            releasingCache.withValue(
                1,
                () -> {
                  throw new IOException("a disk");
                },
                value -> {}))
        .hasMessage("a disk");
    releasingCache.invalidateIf(key -> true);
    assertThat(back).isEmpty();
  }
}
