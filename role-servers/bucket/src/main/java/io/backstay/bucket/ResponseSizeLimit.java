package io.backstay.bucket;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Optional;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;

/**
 * Limits the responses that the SDK parses in memory, because a store can send any amount of data.
 * The content of an object is limited by its reader.
 */
final class ResponseSizeLimit implements ExecutionInterceptor {
  /** A page of 1,000 of our objects takes about 500 KiB, and one with the longest names 2 MiB. */
  static final int RESULT_BYTES_MAX = 4 << 20;

  static final int ERROR_BYTES_MAX = 64 << 10;

  @Override
  public Optional<InputStream> modifyHttpResponseContent(
      Context.ModifyHttpResponse context, ExecutionAttributes attributes) {
    boolean isSuccess = context.httpResponse().isSuccessful();
    if (isSuccess && context.request() instanceof GetObjectRequest) return context.responseBody();
    return context
        .responseBody()
        .map(body -> read(body, isSuccess ? RESULT_BYTES_MAX : ERROR_BYTES_MAX));
  }

  private static InputStream read(InputStream body, int bytesMax) {
    try (body) {
      byte[] content = body.readNBytes(bytesMax);
      if (body.read() >= 0)
        throw new IOException(
            "the store's response is larger than %d KiB".formatted(bytesMax >> 10));
      return new ByteArrayInputStream(content);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
