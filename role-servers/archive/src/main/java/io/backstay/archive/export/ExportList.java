package io.backstay.archive.export;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The durable list of an archive's exports. Each update replaces the whole list. */
record ExportList(List<ExportEntry> exports) {
  static final ExportList EMPTY = new ExportList(List.of());

  ExportList {
    exports = List.copyOf(exports);
  }

  Optional<ExportEntry> find(String name) {
    return exports.stream().filter(entry -> entry.name().equals(name)).findFirst();
  }

  ExportList with(ExportEntry entry) {
    List<ExportEntry> next = new ArrayList<>(without(entry.name()).exports);
    next.add(entry);
    return new ExportList(next);
  }

  ExportList without(String name) {
    return new ExportList(exports.stream().filter(entry -> !entry.name().equals(name)).toList());
  }
}
