package io.backstay.gateway.api;

import io.backstay.client.status.Diagnosis;
import io.backstay.client.status.Health;
import io.backstay.client.status.StatusClient;
import io.backstay.client.status.StatusReport;
import io.backstay.gateway.http.Call;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.Access;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The state of the group, from the latest survey (rules W4, W5). */
final class StatusRoutes {
  static final List<Route> ALL =
      List.of(
          Route.get(
                  "/overview",
                  Access.SEE,
                  "Whether everything can be restored, up to when, and what to do",
                  "api-overview",
                  call ->
                      limited(call, OverviewEvents.visible(call.surveys().latest(), call.pass())))
              .filteringVolumes(),
          Route.get(
                  "/events",
                  Access.SEE,
                  "The overview, followed by its changes, as server-sent events",
                  "text/event-stream",
                  call -> new OverviewEvents(call).send())
              .filteringVolumes(),
          Route.get(
              "/status",
              Access.SEE,
              "The same as 'backstay status'",
              "status",
              call -> call.json(report(call))),
          Route.get(
              "/doctor",
              Access.SEE,
              "The same as 'backstay doctor'",
              "doctor",
              call ->
                  call.json(
                      Diagnosis.of(report(call), call.client().connection().catalogName())
                          .report(Optional.empty()))),
          Route.get(
                  "/health",
                  Access.SEE,
                  "The same as 'backstay check', with status 503 unless it is OK or WARNING",
                  "check",
                  StatusRoutes::health)
              .optional("deep", "true, if called as /health outside the API"),
          Route.get(
                  "/volumes",
                  Access.SEE,
                  "The same as 'backstay volume list'",
                  "volume-list",
                  call -> limited(call, volumes(call)))
              .filteringVolumes(),
          Route.get(
              "/volumes/{volume}",
              Access.SEE,
              "The state of one volume, and the path of its data",
              "volume",
              call -> limited(call, volume(call))),
          Route.get(
              "/servers",
              Access.SEE,
              "The same as 'backstay server list'",
              "server-list",
              call -> call.json(StatusClient.servers(withVolumes(call)))),
          Route.get(
              "/hosts",
              Access.SEE,
              "The same as 'backstay host list'",
              "host-list",
              call ->
                  call.json(
                      StatusClient.hosts(
                          report(call).servers(), call.client().connection().catalogName()))),
          Route.get(
              "/policies",
              Access.SEE,
              "The same as 'backstay policy list'",
              "policy-list",
              call -> call.json(call.client().schedules().policies())));

  private StatusRoutes() {}

  private static void limited(Call call, Object answer)
      throws RefusedException, IOException, InterruptedException {
    call.json(OtherVolumes.hide(answer, call.pass(), call.surveys().latest()));
  }

  private static StatusReport report(Call call) throws RefusedException, InterruptedException {
    return call.surveys().latest().report();
  }

  private static StatusReport withVolumes(Call call) throws RefusedException, InterruptedException {
    return StatusClient.requireVolumes(report(call), call.client().connection().catalogName());
  }

  private static void health(Call call) throws RefusedException, IOException, InterruptedException {
    Health health = Health.of(withVolumes(call), List.of(), Health.AgesMax.DEFAULT);
    call.json(
        health.level() == Health.Level.OK || health.level() == Health.Level.WARNING ? 200 : 503,
        health);
  }

  private static List<StatusReport.Volume> volumes(Call call)
      throws RefusedException, InterruptedException {
    return withVolumes(call).volumes().stream()
        .filter(volume -> call.pass().covers(volume.name()))
        .toList();
  }

  private static StatusReport.Volume volume(Call call)
      throws RefusedException, InterruptedException {
    return withVolumes(call).volumes().stream()
        .filter(volume -> volume.name().equals(call.volume()))
        .findFirst()
        .orElseThrow(() ->
            new RefusedException(
                RefusalCode.UNKNOWN_VOLUME, "there is no volume '%s'".formatted(call.volume())));
  }
}
