package io.backstay.gateway.api;

import io.backstay.client.console.TokenCodec;
import io.backstay.gateway.http.ApiCall;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.RequiredAccess;
import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Signing in and out. */
public final class SessionRoutes {
  static final List<Route> ALL =
      List.of(
          Route.of(
                  "POST",
                  "/session",
                  RequiredAccess.ANONYMOUS,
                  "Exchange the link from 'backstay console' for a token",
                  "api-session",
                  SessionRoutes::signIn)
              .withBody("api-sign-in"),
          Route.httpGet(
                  "/session",
                  RequiredAccess.ANY_TOKEN,
                  "Describe the caller's token",
                  "api-session",
                  call -> call.sendJson(session(call, call.accessToken(), Optional.empty())))
              .withScopedTokensAllowed(),
          Route.of(
                  "DELETE",
                  "/session",
                  RequiredAccess.ANY_TOKEN,
                  "Sign out, which revokes the caller's token",
                  "",
                  SessionRoutes::signOut)
              .withScopedTokensAllowed());

  private SessionRoutes() {}

  /**
   * @param link the part of the link after the "#"
   */
  public record SignInRequest(String link) {}

  /**
   * @param token present only after signing in
   * @param now the gateway's time
   */
  public record SessionInfo(
      Optional<String> token, String group, AccessToken claims, Instant now) {}

  private static void signIn(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    TokenCodec.BearerToken token =
        call.authenticator().redeemLink(call.readBody(SignInRequest.class).link());
    call.sendJson(
        session(
            call, call.authenticator().verifyToken(token).claims(), Optional.of(token.encode())));
  }

  private static SessionInfo session(ApiCall call, AccessToken claims, Optional<String> token) {
    return new SessionInfo(
        token, call.groupClient().connection().groupId(), claims, call.env().now());
  }

  private static void signOut(ApiCall call) throws InterruptedException {
    call.authenticator().signOut(call.verifiedToken());
    call.sendNoContent();
  }
}
