package io.backstay.nbd;

import io.backstay.platform.Env;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Request metrics for one export: count, latency, bytes and errors, by kind. Only the event loop of
 * the export writes them.
 *
 * <p>There may be more than 100,000 requests per second, so this class does no lookups, allocation
 * or locking per request. It reads the clock once per batch, because the requests in one socket
 * read arrive together and are answered together.
 */
final class ExportMetrics {

  enum RequestKind {
    READ,
    WRITE,
    FLUSH,
    TRIM,
    ZEROES,
    /** Extent queries and read-ahead requests. */
    OTHER;

    private static final RequestKind[] ALL = values();

    static RequestKind of(int command) {
      return switch (command) {
        case NbdProtocol.READ -> READ;
        case NbdProtocol.WRITE -> WRITE;
        case NbdProtocol.FLUSH -> FLUSH;
        case NbdProtocol.TRIM -> TRIM;
        case NbdProtocol.WRITE_ZEROES -> ZEROES;
        default -> OTHER;
      };
    }

    boolean hasPayload() {
      return this != FLUSH && this != OTHER;
    }
  }

  /** Upper limits of the histogram's buckets. */
  private static final Duration[] BUCKETS = {
    Duration.ofNanos(50_000),
    Duration.ofNanos(100_000),
    Duration.ofNanos(250_000),
    Duration.ofNanos(500_000),
    Duration.ofMillis(1),
    Duration.ofNanos(2_500_000),
    Duration.ofMillis(5),
    Duration.ofMillis(10),
    Duration.ofMillis(25),
    Duration.ofMillis(100),
    Duration.ofSeconds(1),
    Duration.ofSeconds(10),
  };

  private final Env env;
  private final MeterRegistry registry;
  private final List<Meter> registered = new ArrayList<>();
  private final Timer[] requests = new Timer[RequestKind.ALL.length];
  private final Counter[] errors = new Counter[RequestKind.ALL.length];
  private final Counter rejected;

  /** Bytes transferred, by kind of request. Written only by the event loop. */
  private final AtomicLongArray bytes = new AtomicLongArray(RequestKind.ALL.length);

  private volatile int connections;

  /** Requests in this batch that were answered immediately: counts by kind, first arrival time. */
  private final int[] immediateCounts = new int[RequestKind.ALL.length];

  private int batch;
  private long batchNanos;
  private long nowNanos;

  ExportMetrics(String volume, MeterRegistry registry, Env env) {
    this.registry = registry;
    this.env = env;
    Tags tags = Tags.of("volume", volume);
    for (RequestKind kind : RequestKind.ALL)
      register(kind, tags.and("kind", kind.name().toLowerCase(Locale.ROOT)));
    rejected =
        registered(
            Counter.builder("backstay.nbd.refused")
                .description("invalid requests: malformed, misaligned or out of range")
                .tags(tags)
                .register(registry));
    registered(
        Gauge.builder("backstay.nbd.connections", this, meters -> meters.connections)
            .description("open connections to the volume")
            .tags(tags)
            .register(registry));
  }

  private void register(RequestKind kind, Tags tags) {
    int row = kind.ordinal();
    requests[row] =
        registered(
            Timer.builder("backstay.nbd.requests")
                .description("time from receiving a complete request to sending the response")
                .serviceLevelObjectives(BUCKETS)
                .tags(tags)
                .register(registry));
    errors[row] =
        registered(
            Counter.builder("backstay.nbd.errors")
                .description("requests that the volume failed to execute")
                .tags(tags)
                .register(registry));
    if (!kind.hasPayload()) return;
    registered(
        FunctionCounter.builder("backstay.nbd.transferred", bytes, all -> all.get(row))
            .description("bytes read, written, trimmed or zeroed")
            .baseUnit("bytes")
            .tags(tags)
            .register(registry));
  }

  private <M extends Meter> M registered(M meter) {
    registered.add(meter);
    return meter;
  }

  void unregister() {
    registered.forEach(registry::remove);
  }

  void setConnections(int now) {
    connections = now;
  }

  // ---- the steps of a request

  /** Reads the clock. Called after a socket read and when deferred replies arrive. */
  void updateClock() {
    nowNanos = env.nanoTime();
  }

  void onRequest(NbdRequest request) {
    request.startNanos = nowNanos;
  }

  void recordRejected() {
    rejected.increment();
  }

  /** Called when the reply will be sent at the end of the batch. */
  void recordImmediateReply(NbdRequest request, int error) {
    RequestKind kind = RequestKind.of(request.command);
    if (batch++ == 0) batchNanos = request.startNanos;
    immediateCounts[kind.ordinal()]++;
    recordOutcome(kind, request, error);
  }

  /** Called when a deferred reply from another thread is sent. */
  void recordDeferredReply(NbdRequest request) {
    RequestKind kind = RequestKind.of(request.command);
    requests[kind.ordinal()].record(nowNanos - request.startNanos, TimeUnit.NANOSECONDS);
    recordOutcome(kind, request, request.error);
  }

  private void recordOutcome(RequestKind kind, NbdRequest request, int error) {
    int row = kind.ordinal();
    if (error != Export.DONE) errors[row].increment();
    else if (kind.hasPayload()) bytes.lazySet(row, bytes.getPlain(row) + request.lengthBytes);
  }

  /** Called at the end of a batch, when its replies are sent. */
  void onBatchEnd() {
    if (batch == 0) return;
    batch = 0;
    updateClock();
    long nanos = nowNanos - batchNanos;
    for (int row = 0; row < immediateCounts.length; row++) {
      for (int left = immediateCounts[row]; left > 0; left--) {
        requests[row].record(nanos, TimeUnit.NANOSECONDS);
      }
      immediateCounts[row] = 0;
    }
  }
}
