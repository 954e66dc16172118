package io.backstay.cli.inspect;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.diff.Codecs;
import io.backstay.diff.DiffSource;
import io.backstay.diff.IndexedDiffReader;
import io.backstay.diff.SortedDiffReader;
import io.backstay.diff.Stretch;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.IndexSuper;
import io.backstay.wdiff.MalformedDiffException;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Reads a whole wdiff, verifies every checksum and decompresses every payload. */
final class WdiffInspection {
  private final Findings findings = new Findings();
  private DiffTotals totals = DiffTotals.NONE;

  /**
   * The result.
   *
   * @param format {@code sorted} or {@code indexed}
   * @param packs number of packs in a sorted wdiff, excluding the end marker
   * @param indexOffset position of the index in an indexed wdiff
   * @param ios the writes from which an indexed wdiff was built
   * @param findingsCount total number of errors; at most the first 1000 are listed
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Report(
      String file,
      String format,
      SessionUuid uuid,
      Integer packs,
      @JsonProperty("index_offset") Long indexOffset,
      @JsonProperty("n_data") Integer ios,
      DiffTotals totals,
      long findingsCount,
      List<FormatFault> findings) {}

  private WdiffInspection() {}

  static Report of(String file, DiffSource source, StretchShown.Sink records) throws IOException {
    return new WdiffInspection().run(file, source, records);
  }

  private Report run(String file, DiffSource source, StretchShown.Sink records) throws IOException {
    try (Codecs codecs = new Codecs()) {
      for (Optional<Stretch> next = next(source); next.isPresent(); next = next(source)) {
        Stretch stretch = next.get();
        totals = totals.plus(stretch);
        records.record(StretchShown.of(stretch));
        if (stretch.kind() == Kind.NORMAL) unpack(source, codecs);
      }
    }
    return switch (source) {
      case SortedDiffReader sorted -> report(file, sorted);
      case IndexedDiffReader indexed -> report(file, indexed);
      default -> throw new IllegalArgumentException("neither sorted nor indexed: " + source);
    };
  }

  /** An error in a record aborts the inspection. */
  private Optional<Stretch> next(DiffSource source) throws IOException {
    try {
      return source.next();
    } catch (MalformedDiffException e) {
      findings.add(source.position(), null, e.getMessage());
      return Optional.empty();
    }
  }

  /** An error in a payload does not abort the inspection. */
  private void unpack(DiffSource source, Codecs codecs) throws IOException {
    try {
      source.raw(codecs);
    } catch (MalformedDiffException e) {
      findings.add(source.position(), null, e.getMessage());
    }
  }

  private Report report(String file, SortedDiffReader sorted) {
    return new Report(
        file,
        "sorted",
        sorted.uuid(),
        sorted.packs(),
        null,
        null,
        totals,
        findings.count(),
        findings.told());
  }

  private Report report(String file, IndexedDiffReader indexed) {
    IndexSuper index = indexed.index();
    return new Report(
        file,
        "indexed",
        indexed.uuid(),
        null,
        index.indexOffset(),
        index.ios(),
        totals,
        findings.count(),
        findings.told());
  }
}
