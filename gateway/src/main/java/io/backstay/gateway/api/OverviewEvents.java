package io.backstay.gateway.api;

import io.backstay.client.connection.Failure;
import io.backstay.client.status.Overview;
import io.backstay.gateway.http.Call;
import io.backstay.gateway.survey.Surveys;
import io.backstay.model.Pass;
import io.backstay.model.RefusedException;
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
 * Streams the overview to one viewer (rule W4): first the event "overview", then a "change" after
 * each survey. If the pass ends or the surveys stop, the last event is an "error".
 */
public final class OverviewEvents {
  /** Verifying the signatures for every event would dominate the cost of a viewer. */
  private static final Duration RECHECK_EVERY = Duration.ofSeconds(15);

  private final Call call;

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

  OverviewEvents(Call call) {
    this.call = call;
  }

  static Overview visible(Surveys.Result survey, Pass pass) {
    return pass.coversAll() ? survey.overview() : survey.overview().only(pass::covers);
  }

  void send() throws RefusedException, IOException, InterruptedException {
    try (Surveys.Watch watch = call.surveys().watch()) {
      Surveys.Result survey = call.surveys().latest();
      OutputStream out = call.events();
      try {
        Optional<Overview> sent = Optional.empty();
        for (long checked = call.time().nanos(); ; survey = call.surveys().latest()) {
          if (call.time().nanos() - checked > RECHECK_EVERY.toNanos()) {
            call.recheck(Pass.Right.SEE);
            checked = call.time().nanos();
          }
          Overview overview = visible(survey, call.pass());
          event(
              out,
              sent.isEmpty() ? "overview" : "change",
              OtherVolumes.hide(
                  update(sent, overview, call.surveys().age(survey)), call.pass(), survey));
          sent = Optional.of(overview);
          watch.await(Surveys.EVERY.multipliedBy(2));
        }
      } catch (RefusedException e) {
        event(out, "error", new Failure.Report(Failure.of(e.refusal())));
      }
    }
  }

  static Update update(Optional<Overview> before, Overview now, Duration age) {
    Map<String, Overview.Row> old = new HashMap<>();
    before.ifPresent(overview -> overview.rows().forEach(row -> old.put(row.id(), row)));
    List<Overview.Row> changed = new ArrayList<>();
    for (Overview.Row row : now.rows()) if (!row.equals(old.remove(row.id()))) changed.add(row);
    Map<String, Object> oldFields = before.map(OverviewEvents::fields).orElse(Map.of());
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
  private static void event(OutputStream out, String name, Object data) throws IOException {
    out.write("event: %s\ndata: ".formatted(name).getBytes(StandardCharsets.UTF_8));
    out.write(Cbor.json().writeValueAsBytes(data));
    out.write("\n\n".getBytes(StandardCharsets.UTF_8));
    out.flush();
  }
}
