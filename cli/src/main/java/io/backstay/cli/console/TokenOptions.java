package io.backstay.cli.console;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.console.AccessTokenClient;
import io.backstay.model.AccessToken;
import io.backstay.workflow.core.DurationParser;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The options that describe a new access token, for a link or a script. */
final class TokenOptions {
  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "Who uses the token; shown in logs. Default: your user name.")
  private String name;

  @Option(
      names = "--may",
      split = ",",
      paramLabel = "RIGHT",
      description =
          "see (states), run (backups, verifications, restores to new files) or files (browse and download). Default: all for a link, see for a token.")
  private List<String> rights = new ArrayList<>();

  @Option(
      names = "--volumes",
      paramLabel = "NAMES",
      description =
          "Limit the token to these volumes, separated by commas; * matches any characters.")
  private String volumes = AccessToken.ALL_VOLUMES;

  @Option(
      names = "--for",
      paramLabel = "D",
      description =
          "End the token after this time, such as 15m, 8h or 7d. Default: as long as allowed.")
  private String lifetime;

  AccessTokenClient.TokenRequest tokenRequest(
      CliContext cliContext, AccessToken.DeliveryMethod deliveryMethod) {
    Set<AccessToken.Right> wanted =
        !rights.isEmpty()
            ? rights.stream().map(TokenOptions::right).collect(Collectors.toSet())
            : deliveryMethod == AccessToken.DeliveryMethod.LINK
                ? EnumSet.allOf(AccessToken.Right.class)
                : EnumSet.of(AccessToken.Right.SEE);
    // The console is useless without its overview.
    if (deliveryMethod == AccessToken.DeliveryMethod.LINK
        && !wanted.contains(AccessToken.Right.SEE))
      throw new IllegalArgumentException("a link needs the right 'see'; add it to --may");
    String user = cliContext.user().replaceAll("[^A-Za-z0-9_-]", "-").replaceFirst("^[_-]+", "");
    return new AccessTokenClient.TokenRequest(
        name != null ? name : user,
        wanted,
        volumes,
        Optional.ofNullable(lifetime).map(DurationParser::parse));
  }

  private static AccessToken.Right right(String word) {
    return Stream.of(AccessToken.Right.values())
        .filter(right -> right.externalName().equals(word))
        .findFirst()
        .orElseThrow(() ->
            new IllegalArgumentException(
                "'%s' is not a right: use see, run or files".formatted(word)));
  }

  static String describe(AccessToken token) {
    return "%s may %s%s"
        .formatted(
            token.displayName(),
            rights(token),
            token.coversAllVolumes() ? "" : ", for " + token.volumes());
  }

  static String rights(AccessToken token) {
    return token.until().entrySet().stream()
        .map(right ->
            "%s until %s"
                .formatted(right.getKey().externalName(), UnitFormat.time(right.getValue())))
        .collect(Collectors.joining(", "));
  }
}
