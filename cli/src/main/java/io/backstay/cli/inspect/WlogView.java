package io.backstay.cli.inspect;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.WlogHeader;
import io.backstay.wlog.WlogItem;
import java.util.HexFormat;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * One wlog of a file.
 *
 * @param offsetBytes position in the file
 * @param salt 8 hex digits
 * @param endLsid from its header; null if the header does not contain it
 * @param reachedLsid end of its last pack; null if the wlog is incomplete
 * @param endedBy {@code end-block}, {@code end-of-stream}, {@code next-wlog}; null if the wlog is
 *     incomplete
 */
record WlogView(
    long offsetBytes,
    @JsonProperty("log_checksum_salt") String salt,
    @JsonProperty("physical_bs") int physicalBs,
    SessionUuid uuid,
    @JsonProperty("begin_lsid") long beginLsid,
    @JsonProperty("end_lsid") Long endLsid,
    Long reachedLsid,
    @Nullable String endedBy) {

  static WlogView of(WlogItem.Begin begin) {
    WlogHeader header = begin.header();
    return new WlogView(
        begin.offsetBytes(),
        HexFormat.of().toHexDigits(header.salt()),
        header.blockBytes(),
        header.uuid(),
        header.beginLsid(),
        header.endLsid().isPresent() ? header.endLsid().getAsLong() : null,
        null,
        null);
  }

  WlogView withEnd(WlogItem.End end) {
    String by = end.reason().name().toLowerCase(Locale.ROOT).replace('_', '-');
    return new WlogView(offsetBytes, salt, physicalBs, uuid, beginLsid, endLsid, end.lsid(), by);
  }

  @Override
  public String toString() {
    String end = endLsid == null ? "unknown" : endLsid.toString();
    String how =
        endedBy == null ? "broken off" : "ended by %s at lsid %d".formatted(endedBy, reachedLsid);
    return "wlog at byte %d: begin_lsid %d, end_lsid %s, %s%n  uuid %s, physical_bs %d, log_checksum_salt %s"
        .formatted(offsetBytes, beginLsid, end, how, uuid, physicalBs, salt);
  }
}
