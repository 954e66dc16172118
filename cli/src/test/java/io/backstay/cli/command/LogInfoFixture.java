package io.backstay.cli.command;

import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;

/** A storage's facts about the log of a volume that is in use. */
public final class LogInfoFixture {
  private LogInfoFixture() {}

  public static Reply.LogInfo with(String... clients) {
    return new Reply.LogInfo(
        "nbd+unix:///v",
        0,
        0,
        0,
        0,
        0,
        Optional.empty(),
        0,
        false,
        Optional.empty(),
        0,
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        List.of(clients),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }
}
