package io.backstay.gateway.api;

import io.backstay.client.connection.CommandError;
import io.backstay.client.status.Overview;
import io.backstay.gateway.http.ApiCall;
import io.backstay.gateway.survey.SurveyPoller;
import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.reflect.RecordComponent;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Streams the overview to one viewer: first the event "overview", then a "change" after each
 * survey. If the token ends or the surveys stop, the last event is an "error".
 */
public final class OverviewEventStream {
  /** Verifying the signatures for every event would dominate the cost of a viewer. */
  private static final Duration RECHECK_INTERVAL = Duration.ofSeconds(15);

  private final ApiCall call;

  /**
   * The data of the events "overview" and "change".
   *
   * @param ageMillis age of the survey, so that a viewer need not trust its own clock
   * @param fields the fields of the overview that have changed, except for its rows
   * @param rows new and changed rows
   * @param removed ids of rows that no longer exist
   */
  public record Update(
      long ageMillis, Map<String, Object> fields, List<Overview.Row> rows, List<String> removed) {}

  OverviewEventStream(ApiCall call) {
    this.call = call;
  }

  static Overview visibleOverview(SurveyPoller.Result survey, AccessToken token) {
    return token.coversAllVolumes()
        ? survey.overview()
        : survey.overview().filterVolumes(token::coversVolume);
  }

  void streamUpdates() throws BackstayException, IOException, InterruptedException {
    try (SurveyPoller.Subscription subscription = call.surveyPoller().subscribe()) {
      SurveyPoller.Result survey = call.surveyPoller().latest();
      OutputStream out = call.openEventStream();
      try {
        Optional<Overview> sent = Optional.empty();
        for (long checked = call.env().nanoTime(); ; survey = call.surveyPoller().latest()) {
          if (call.env().nanoTime() - checked > RECHECK_INTERVAL.toNanos()) {
            call.requireStillAuthorised(AccessToken.Right.SEE);
            checked = call.env().nanoTime();
          }
          Overview overview = visibleOverview(survey, call.accessToken());
          writeEvent(
              out,
              sent.isEmpty() ? "overview" : "change",
              VolumeNameRedactor.redact(
                  updateBetween(sent, overview, call.surveyPoller().resultAge(survey)),
                  call.accessToken(),
                  survey));
          sent = Optional.of(overview);
          subscription.await(SurveyPoller.INTERVAL.multipliedBy(2));
        }
      } catch (BackstayException e) {
        writeEvent(out, "error", new CommandError.JsonEnvelope(CommandError.of(e.error())));
      }
    }
  }

  static Update updateBetween(Optional<Overview> before, Overview now, Duration age) {
    Map<String, Overview.Row> old = new HashMap<>();
    before.ifPresent(overview -> overview.rows().forEach(row -> old.put(row.id(), row)));
    List<Overview.Row> changed = new ArrayList<>();
    for (Overview.Row row : now.rows()) if (!row.equals(old.remove(row.id()))) changed.add(row);
    Map<String, Object> oldFields = before.map(OverviewEventStream::fields).orElse(Map.of());
    Map<String, Object> fields = fields(now);
    fields.entrySet().removeAll(oldFields.entrySet());
    return new Update(age.toMillis(), fields, changed, List.copyOf(old.keySet()));
  }

  /** All components except the rows, including the empty ones, which JSON would leave out. */
  private static Map<String, Object> fields(Overview overview) {
    Map<String, Object> fields = new TreeMap<>();
    try {
      for (RecordComponent component : Overview.class.getRecordComponents())
        fields.put(component.getName(), component.getAccessor().invoke(overview));
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("the accessors of a public record are public", e);
    }
    fields.remove("rows");
    return fields;
  }

  /** JSON escapes line breaks, so the data is always a single line. */
  private static void writeEvent(OutputStream out, String name, Object data) throws IOException {
    out.write("event: %s\ndata: ".formatted(name).getBytes(StandardCharsets.UTF_8));
    out.write(Cbor.jsonMapper().writeValueAsBytes(data));
    out.write("\n\n".getBytes(StandardCharsets.UTF_8));
    out.flush();
  }
}
