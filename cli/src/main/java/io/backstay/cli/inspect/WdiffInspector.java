package io.backstay.cli.inspect;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.diff.CodecSet;
import io.backstay.diff.DiffExtent;
import io.backstay.diff.DiffExtentReader;
import io.backstay.diff.IndexedDiffReader;
import io.backstay.diff.SortedDiffReader;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.IndexFooter;
import io.backstay.wdiff.MalformedDiffException;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Reads a whole wdiff, verifies every checksum and decompresses every payload. */
final class WdiffInspector {
  private final FaultCollector faultCollector = new FaultCollector();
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

  private WdiffInspector() {}

  static Report inspect(String file, DiffExtentReader source, DiffExtentView.Sink records)
      throws IOException {
    return new WdiffInspector().run(file, source, records);
  }

  private Report run(String file, DiffExtentReader source, DiffExtentView.Sink records)
      throws IOException {
    try (CodecSet codecs = new CodecSet()) {
      for (Optional<DiffExtent> next = next(source); next.isPresent(); next = next(source)) {
        DiffExtent diffExtent = next.get();
        totals = totals.plus(diffExtent);
        records.accept(DiffExtentView.of(diffExtent));
        if (diffExtent.kind() == Kind.NORMAL) unpack(source, codecs);
      }
    }
    return switch (source) {
      case SortedDiffReader sorted -> report(file, sorted);
      case IndexedDiffReader indexed -> report(file, indexed);
      default -> throw new IllegalArgumentException("neither sorted nor indexed: " + source);
    };
  }

  /** An error in a record aborts the inspection. */
  private Optional<DiffExtent> next(DiffExtentReader source) throws IOException {
    try {
      return source.next();
    } catch (MalformedDiffException e) {
      faultCollector.add(source.position(), null, e.getMessage());
      return Optional.empty();
    }
  }

  /** An error in a payload does not abort the inspection. */
  private void unpack(DiffExtentReader source, CodecSet codecs) throws IOException {
    try {
      source.decompressedData(codecs);
    } catch (MalformedDiffException e) {
      faultCollector.add(source.position(), null, e.getMessage());
    }
  }

  private Report report(String file, SortedDiffReader sorted) {
    return new Report(
        file,
        "sorted",
        sorted.sessionUuid(),
        sorted.packsReadCount(),
        null,
        null,
        totals,
        faultCollector.count(),
        faultCollector.reportedFaults());
  }

  private Report report(String file, IndexedDiffReader indexed) {
    IndexFooter index = indexed.indexFooter();
    return new Report(
        file,
        "indexed",
        indexed.sessionUuid(),
        null,
        index.indexOffset(),
        index.ios(),
        totals,
        faultCollector.count(),
        faultCollector.reportedFaults());
  }
}
