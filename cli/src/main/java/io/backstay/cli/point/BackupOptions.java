package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOption;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.RateLimitOption;
import io.backstay.cli.command.RunPrinter;
import picocli.CommandLine.Mixin;

final class BackupOptions {
  @Mixin private DetachOption detach;

  @Mixin RateLimitOption rateLimit;

  @Mixin ArchiveOption archive;

  RunPrinter.WaitMode waitMode() {
    return detach.waitMode();
  }
}
