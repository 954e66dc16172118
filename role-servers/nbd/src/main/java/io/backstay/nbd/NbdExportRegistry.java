package io.backstay.nbd;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;

final class NbdExportRegistry {
  private final ConcurrentSkipListMap<String, ServedExport> byName = new ConcurrentSkipListMap<>();

  void add(ServedExport served) {
    String name = served.export().name();
    if (byName.putIfAbsent(name, served) != null) {
      throw new IllegalStateException("export %s is already being served".formatted(name));
    }
  }

  Optional<ServedExport> remove(String name) {
    return Optional.ofNullable(byName.remove(name));
  }

  List<ServedExport> all() {
    return List.copyOf(byName.values());
  }

  List<ServedExport> list(Predicate<Export> visible) {
    return all().stream().filter(served -> visible.test(served.export())).toList();
  }

  /** Ignores any content id. If the server has exactly one export, an empty name selects it. */
  Optional<ServedExport> find(String name, Predicate<Export> visible) {
    if (!name.isEmpty()) {
      return Optional.ofNullable(byName.get(ContentId.volumeNameOf(name)))
          .filter(found -> found.contentId().isPresent())
          .or(() -> Optional.ofNullable(byName.get(name)))
          .filter(found -> visible.test(found.export()));
    }
    List<ServedExport> seen = list(visible);
    return seen.size() == 1 ? Optional.of(seen.getFirst()) : Optional.empty();
  }
}
