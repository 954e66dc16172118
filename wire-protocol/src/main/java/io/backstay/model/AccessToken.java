package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;

/**
 * An operator's permission to use the console and the HTTP API. It is the content of a {@link
 * SignedContent}. Each server that acts on a token verifies it, so a gateway cannot invent one.
 *
 * @param id 16 random hex digits; not a secret
 * @param name the person or script that uses the token
 * @param volumes names separated by commas; {@code *} matches any characters
 * @param until when each right expires; not empty
 */
public record AccessToken(
    String id,
    String name,
    DeliveryMethod use,
    String volumes,
    Instant issued,
    Map<Right, Instant> until) {
  public static final String ALL_VOLUMES = "*";

  /** How long a link can be exchanged for a token. Also the tolerated difference between clocks. */
  public static final Duration LINK_VALID_FOR = Duration.ofMinutes(5);

  private static final Pattern ID = Pattern.compile("[0-9a-f]{16}");
  private static final Pattern VOLUMES = Pattern.compile("[A-Za-z0-9_*,-]{1,256}");

  /** How a token reaches its holder. */
  public enum DeliveryMethod {
    /** In a link, which a browser exchanges once for a token. */
    LINK,
    /** Directly, as a token. */
    SCRIPT;

    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** What the holder may do. */
  public enum Right {
    /** View names, sizes and states. */
    SEE,
    /** Start runs that destroy nothing. */
    RUN,
    /** List and download the content of restore points. */
    FILES;

    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT);
    }

    /** The maximum lifetime of this right. */
    public Duration maxLifetime(DeliveryMethod deliveryMethod) {
      return switch (this) {
        case SEE -> Duration.ofDays(deliveryMethod == DeliveryMethod.SCRIPT ? 365 : 30);
        case RUN -> Duration.ofHours(12);
        case FILES -> Duration.ofHours(1);
      };
    }
  }

  public AccessToken {
    if (id == null || !isValidId(id))
      throw new IllegalArgumentException("the id of a token must have 16 hex digits");
    Names.requireValidUnquarantined("token", name);
    Objects.requireNonNull(use, "use");
    Objects.requireNonNull(issued, "issued");
    if (volumes == null || !VOLUMES.matcher(volumes).matches())
      throw new IllegalArgumentException(
          "'%s' is not a list of volumes: use names and '*', separated by commas, at most 256 characters"
              .formatted(volumes));
    if (until == null || until.isEmpty())
      throw new IllegalArgumentException("a token must have at least one right");
    until = Collections.unmodifiableMap(new EnumMap<>(until));
    until.forEach((right, end) -> {
      if (end.isAfter(issued.plus(right.maxLifetime(use))))
        throw new IllegalArgumentException(
            "the right '%s' lasts too long".formatted(right.externalName()));
    });
  }

  public static boolean isValidId(String text) {
    return ID.matcher(text).matches();
  }

  /** When the last right expires. */
  public Instant expiry() {
    return Collections.max(until.values());
  }

  public boolean coversVolume(String volume) {
    return Names.selectorPattern(volumes).matcher(Names.nameBeforeQuarantine(volume)).matches();
  }

  public boolean coversAllVolumes() {
    return volumes.equals(ALL_VOLUMES);
  }

  /** Identifies the token in logs and messages: "alice (token 3f2a9c01d4e5b6a7)". */
  public String displayName() {
    return "%s (token %s)".formatted(name, id);
  }

  /**
   * Checks everything except the signature.
   *
   * @throws BackstayException {@code not-authorised}
   */
  public void requireCoversVolume(Right right, String volume, RevocationList revoked, Instant now)
      throws BackstayException {
    requireValid(revoked, now);
    requireCoversVolume(right, now);
    requireCoversVolume(volume);
  }

  /**
   * @throws BackstayException {@code not-authorised} if the token has expired or was revoked
   */
  public void requireValid(RevocationList revoked, Instant now) throws BackstayException {
    if (revoked.isRevoked(this)) throw accessDeniedError("the token was revoked", "");
    if (!expiry().isAfter(now))
      throw accessDeniedError("the token has expired", "it expired at " + expiry());
    if (issued.isAfter(now.plus(LINK_VALID_FOR)))
      throw accessDeniedError(
          "the token was issued in the future; check the clocks of both hosts",
          "it was issued at %s, but this server's time is %s".formatted(issued, now));
  }

  /**
   * @throws BackstayException {@code not-authorised} if the right is missing or has expired
   */
  public void requireCoversVolume(Right right, Instant now) throws BackstayException {
    Instant end = until.get(right);
    if (end == null)
      throw accessDeniedError(
          "the token does not include the right '%s'".formatted(right.externalName()), "");
    if (!end.isAfter(now))
      throw accessDeniedError(
          "the right '%s' has expired".formatted(right.externalName()), "it expired at " + end);
  }

  /**
   * @throws BackstayException {@code not-authorised} if the token is for other volumes
   */
  public void requireCoversVolume(String volume) throws BackstayException {
    if (!coversVolume(volume))
      throw accessDeniedError("the token does not cover this volume", "it is for " + volumes);
  }

  /** A refusal that tells the holder how to get a new token. */
  public BackstayException accessDeniedError(String message, String found) {
    return ErrorCode.NOT_AUTHORISED
        .exception(message)
        .attempted("use the token of " + name)
        .found(found)
        .next(
            use == DeliveryMethod.LINK
                ? "get a new link: backstay console"
                : "get a new token: backstay group token add");
  }
}
