package io.backstay.gateway.api;

import io.backstay.client.status.Diagnosis;
import io.backstay.client.status.HealthReport;
import io.backstay.client.status.StatusClient;
import io.backstay.client.status.StatusReport;
import io.backstay.gateway.http.ApiCall;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.RequiredAccess;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The state of the group, from the latest survey. */
final class StatusRoutes {
  static final List<Route> ALL =
      List.of(
          Route.httpGet(
                  "/overview",
                  RequiredAccess.SEE,
                  "Whether everything can be restored, up to when, and what to do",
                  "api-overview",
                  call ->
                      sendRedacted(
                          call,
                          OverviewEventStream.visibleOverview(
                              call.surveyPoller().latest(), call.accessToken())))
              .withScopedTokensAllowed(),
          Route.httpGet(
                  "/events",
                  RequiredAccess.SEE,
                  "The overview, followed by its changes, as server-sent events",
                  "text/event-stream",
                  call -> new OverviewEventStream(call).streamUpdates())
              .withScopedTokensAllowed(),
          Route.httpGet(
              "/status",
              RequiredAccess.SEE,
              "The same as 'backstay status'",
              "status",
              call -> call.sendJson(report(call))),
          Route.httpGet(
              "/doctor",
              RequiredAccess.SEE,
              "The same as 'backstay doctor'",
              "doctor",
              call ->
                  call.sendJson(
                      Diagnosis.of(
                              report(call), call.groupClient().connection().firstCatalogNodeName())
                          .toReport(Optional.empty()))),
          Route.httpGet(
                  "/health",
                  RequiredAccess.SEE,
                  "The same as 'backstay check', with status 503 unless it is OK or WARNING",
                  "check",
                  StatusRoutes::health)
              .withOptionalParameter("deep", "true, if called as /health outside the API"),
          Route.httpGet(
                  "/volumes",
                  RequiredAccess.SEE,
                  "The same as 'backstay volume list'",
                  "volume-list",
                  call -> sendRedacted(call, volumes(call)))
              .withScopedTokensAllowed(),
          Route.httpGet(
              "/volumes/{volume}",
              RequiredAccess.SEE,
              "The state of one volume, and the path of its data",
              "volume",
              call -> sendRedacted(call, volume(call))),
          Route.httpGet(
              "/servers",
              RequiredAccess.SEE,
              "The same as 'backstay server list'",
              "server-list",
              call -> call.sendJson(StatusClient.summarizeServers(withVolumes(call)))),
          Route.httpGet(
              "/hosts",
              RequiredAccess.SEE,
              "The same as 'backstay host list'",
              "host-list",
              call ->
                  call.sendJson(
                      StatusClient.summarizeHosts(
                          report(call).servers(),
                          call.groupClient().connection().firstCatalogNodeName()))),
          Route.httpGet(
              "/policies",
              RequiredAccess.SEE,
              "The same as 'backstay policy list'",
              "policy-list",
              call -> call.sendJson(call.groupClient().schedules().listBackupPolicies())));

  private StatusRoutes() {}

  private static void sendRedacted(ApiCall call, Object response)
      throws BackstayException, IOException, InterruptedException {
    call.sendJson(
        VolumeNameRedactor.redact(response, call.accessToken(), call.surveyPoller().latest()));
  }

  private static StatusReport report(ApiCall call) throws BackstayException, InterruptedException {
    return call.surveyPoller().latest().report();
  }

  private static StatusReport withVolumes(ApiCall call)
      throws BackstayException, InterruptedException {
    return StatusClient.requireVolumeList(
        report(call), call.groupClient().connection().firstCatalogNodeName());
  }

  private static void health(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    HealthReport health =
        HealthReport.of(withVolumes(call), List.of(), HealthReport.AgeLimits.DEFAULT);
    call.sendJson(
        health.level() == HealthReport.Level.OK || health.level() == HealthReport.Level.WARNING
            ? 200
            : 503,
        health);
  }

  private static List<StatusReport.Volume> volumes(ApiCall call)
      throws BackstayException, InterruptedException {
    return withVolumes(call).volumes().stream()
        .filter(volume -> call.accessToken().coversVolume(volume.name()))
        .toList();
  }

  private static StatusReport.Volume volume(ApiCall call)
      throws BackstayException, InterruptedException {
    return withVolumes(call).volumes().stream()
        .filter(volume -> volume.name().equals(call.volume()))
        .findFirst()
        .orElseThrow(() ->
            ErrorCode.UNKNOWN_VOLUME.exception("there is no volume '%s'".formatted(call.volume())));
  }
}
