package io.backstay.cli.inspect;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.wlog.PackHeader;
import java.util.List;
import java.util.stream.Collectors;

/**
 * A pack in a log.
 *
 * @param offsetBytes position of its header in the file
 * @param totalIoSize number of physical blocks of data after the header
 */
record LogpackView(
    long offsetBytes,
    @JsonProperty("logpack_lsid") long logpackLsid,
    @JsonProperty("total_io_size") int totalIoSize,
    @JsonProperty("n_records") int records,
    @JsonProperty("n_padding") int paddings,
    @JsonProperty("records") List<LogRecordView> content) {

  static LogpackView of(long offsetBytes, PackHeader pack) {
    return new LogpackView(
        offsetBytes,
        pack.lsid(),
        pack.dataBlockCount(),
        pack.records().size(),
        pack.paddingCount(),
        pack.records().stream().map(record -> LogRecordView.of(pack, record)).toList());
  }

  @FunctionalInterface
  interface Sink {
    void accept(LogpackView pack);
  }

  @Override
  public String toString() {
    return "pack byte %d  logpack_lsid %d  total_io_size %d  n_records %d  n_padding %d%n%s"
        .formatted(
            offsetBytes,
            logpackLsid,
            totalIoSize,
            records,
            paddings,
            content.stream().map(LogRecordView::toString).collect(Collectors.joining("\n")));
  }
}
