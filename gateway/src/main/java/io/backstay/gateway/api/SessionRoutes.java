package io.backstay.gateway.api;

import io.backstay.client.console.PassText;
import io.backstay.gateway.http.Call;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.Access;
import io.backstay.model.Pass;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Signing in and out (rule W2). */
public final class SessionRoutes {
  static final List<Route> ALL =
      List.of(
          Route.of(
                  "POST",
                  "/session",
                  Access.NOTHING,
                  "Exchange the link from 'backstay console' for a token",
                  "api-session",
                  SessionRoutes::signIn)
              .withBody("api-sign-in"),
          Route.get(
                  "/session",
                  Access.ANY_PASS,
                  "Describe the caller's pass",
                  "api-session",
                  call -> call.json(session(call, call.pass(), Optional.empty())))
              .filteringVolumes(),
          Route.of(
                  "DELETE",
                  "/session",
                  Access.ANY_PASS,
                  "Sign out, which revokes the caller's pass",
                  "",
                  SessionRoutes::signOut)
              .filteringVolumes());

  private SessionRoutes() {}

  /**
   * @param link the part of the link after the "#"
   */
  public record SignIn(String link) {}

  /**
   * @param token present only after signing in
   * @param now the gateway's time
   */
  public record Session(Optional<String> token, String group, Pass pass, Instant now) {}

  private static void signIn(Call call) throws RefusedException, IOException, InterruptedException {
    PassText.Token token = call.passes().exchange(call.body(SignIn.class).link());
    call.json(session(call, call.passes().verify(token).pass(), Optional.of(token.text())));
  }

  private static Session session(Call call, Pass pass, Optional<String> token) {
    return new Session(token, call.client().connection().group(), pass, call.time().now());
  }

  private static void signOut(Call call) throws InterruptedException {
    call.passes().signOut(call.holder());
    call.noContent();
  }
}
