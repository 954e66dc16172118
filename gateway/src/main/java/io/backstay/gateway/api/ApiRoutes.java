package io.backstay.gateway.api;

import io.backstay.gateway.http.Route;
import java.util.List;
import java.util.stream.Stream;

/** All routes of the HTTP API. */
public final class ApiRoutes {
  public static final List<Route> ROUTES =
      Stream.of(
              SessionRoutes.ALL,
              StatusRoutes.ALL,
              PointRoutes.ALL,
              RunRoutes.ALL,
              PointFileRoutes.ALL)
          .flatMap(List::stream)
          .toList();

  private ApiRoutes() {}
}
