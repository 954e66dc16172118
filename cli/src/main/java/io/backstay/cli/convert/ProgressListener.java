package io.backstay.cli.convert;

/** Receives the progress of a command. */
@FunctionalInterface
public interface ProgressListener {
  /**
   * @param step description such as "reading vol0.wlog"
   * @param bytesTotal 0 if it is not known
   */
  void onProgress(String step, long bytesDone, long bytesTotal);
}
