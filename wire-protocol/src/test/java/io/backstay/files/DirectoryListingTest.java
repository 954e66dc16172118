package io.backstay.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DirectoryListingTest {
  private static FileEntry link(String name, int targetCharacters) {
    return new FileEntry(
        name, FileEntry.Kind.LINK, 0, Optional.empty(), Optional.of("x".repeat(targetCharacters)));
  }

  @Test
  void theFirstEntriesAreKeptInWhateverOrderTheyArrive() {
    DirectoryListing listing = new DirectoryListing(2);

    for (String name : List.of("d", "b", "c", "a")) listing.add(link(name, 1));

    assertThat(listing.entries()).extracting(FileEntry::path).containsExactly("a", "b");
    assertThat(listing.isTruncated()).isTrue();
  }

  @Test
  void longLinksLimitAListingBeforeTheirNumberDoes() {
    DirectoryListing listing = new DirectoryListing(2000);

    for (int i = 0; i < 2000; i++) listing.add(link("%04d".formatted(i), 4000));

    assertThat(listing.entries()).hasSizeBetween(1, 100);
    assertThat(listing.entries().getFirst().path()).isEqualTo("0000");
    assertThat(listing.isTruncated()).isTrue();
  }
}
