package io.backstay.device;

import java.io.Closeable;
import java.io.IOException;

/** Another program that has a file or block device open for writing, without a lock. */
record ExternalWriter(Process process) implements Closeable {
  static ExternalWriter start(String path) throws IOException {
    Process process =
        new ProcessBuilder("sh", "-c", "exec 3<>\"$0\"; echo open; read end", path).start();
    if (process.getInputStream().read() != 'o') throw new IOException("cannot open " + path);
    return new ExternalWriter(process);
  }

  long pid() {
    return process.pid();
  }

  @Override
  public void close() throws IOException {
    process.getOutputStream().close();
    try {
      process.waitFor();
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }
}
