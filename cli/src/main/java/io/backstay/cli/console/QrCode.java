package io.backstay.cli.console;

import com.google.zxing.WriterException;
import com.google.zxing.qrcode.decoder.ErrorCorrectionLevel;
import com.google.zxing.qrcode.encoder.ByteMatrix;
import com.google.zxing.qrcode.encoder.Encoder;

/** Draws a QR code in a terminal, with two rows of modules in each line. */
final class QrCode {
  /** The light border that scanners need, in modules. */
  private static final int BORDER = 2;

  /** Black on white, whatever the terminal's own colours are. */
  private static final String COLOURS = "\033[30;107m";

  private static final String RESET = "\033[0m";

  /** Indexed by the upper module plus twice the lower module. */
  private static final String BLOCKS = " ▀▄█";

  private QrCode() {}

  static String render(String text) {
    ByteMatrix modules;
    try {
      modules = Encoder.encode(text, ErrorCorrectionLevel.L).getMatrix();
    } catch (WriterException e) {
      throw new IllegalStateException("a link always fits into a QR code", e);
    }
    StringBuilder lines = new StringBuilder();
    for (int y = -BORDER; y < modules.getHeight() + BORDER; y += 2) {
      lines.append(COLOURS);
      for (int x = -BORDER; x < modules.getWidth() + BORDER; x++)
        lines.append(BLOCKS.charAt(dark(modules, x, y) + 2 * dark(modules, x, y + 1)));
      lines.append(RESET).append('\n');
    }
    return lines.toString();
  }

  private static int dark(ByteMatrix modules, int x, int y) {
    return x < 0 || y < 0 || x >= modules.getWidth() || y >= modules.getHeight()
        ? 0
        : modules.get(x, y);
  }
}
