package io.backstay.activity;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.ExportInfo;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The exports of a {@link MemoryServer}. An export is open until it is closed. */
final class MemoryExports {
  private final Map<String, ExportInfo> open = new TreeMap<>();
  private final Env env;

  MemoryExports(Env env) {
    this.env = env;
  }

  Reply open(Command.OpenExport wanted) throws BackstayException {
    ExportInfo known = open.get(wanted.name());
    if (known == null) {
      known =
          new ExportInfo(
              wanted.name(),
              wanted.volume(),
              wanted.gid(),
              wanted.writable(),
              Optional.of("nbd+unix:///%s?socket=/x".formatted(wanted.name())),
              env.now(),
              Optional.empty(),
              List.of());
      open.put(wanted.name(), known);
    }
    boolean same =
        known.volume().equals(wanted.volume())
            && known.gid() == wanted.gid()
            && known.writable() == wanted.writable();
    if (!same) throw ErrorCode.ALREADY_EXISTS.exception(wanted.name() + " is open");
    return new Reply.Exports(List.of(known));
  }

  Reply close(Command.CloseExport close) {
    open.remove(close.name());
    return new Reply.Done();
  }

  Reply list(Command.ListExports list) {
    return new Reply.Exports(
        open.values().stream()
            .filter(
                export -> list.volume().isEmpty() || list.volume().get().equals(export.volume()))
            .toList());
  }
}
