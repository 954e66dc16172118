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
 * An operator's permission to use the console and the HTTP API (rule W2). It is the content of a
 * {@link Signed}. Each server that acts on a pass verifies it, so a gateway cannot invent one.
 *
 * @param id 16 random hex digits; not a secret
 * @param name the person or script that uses the pass
 * @param volumes names separated by commas; {@code *} matches any characters
 * @param until when each right expires; not empty
 */
public record Pass(
    String id, String name, Use use, String volumes, Instant issued, Map<Right, Instant> until) {
  public static final String ALL_VOLUMES = "*";

  /** How long a link can be exchanged for a token. Also the tolerated difference between clocks. */
  public static final Duration LINK_VALID_FOR = Duration.ofMinutes(5);

  private static final Pattern ID = Pattern.compile("[0-9a-f]{16}");
  private static final Pattern VOLUMES = Pattern.compile("[A-Za-z0-9_*,-]{1,256}");

  /** How a pass reaches its holder. */
  public enum Use {
    /** In a link, which a browser exchanges once for a token. */
    LINK,
    /** Directly, as a token. */
    SCRIPT;

    @JsonValue
    public String word() {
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
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }

    /** The maximum lifetime of this right. */
    public Duration longest(Use use) {
      return switch (this) {
        case SEE -> Duration.ofDays(use == Use.SCRIPT ? 365 : 30);
        case RUN -> Duration.ofHours(12);
        case FILES -> Duration.ofHours(1);
      };
    }
  }

  public Pass {
    if (id == null || !isId(id))
      throw new IllegalArgumentException("the id of a pass must have 16 hex digits");
    Names.requireNew("pass", name);
    Objects.requireNonNull(use, "use");
    Objects.requireNonNull(issued, "issued");
    if (volumes == null || !VOLUMES.matcher(volumes).matches())
      throw new IllegalArgumentException(
          "'%s' is not a list of volumes: use names and '*', separated by commas, at most 256 characters"
              .formatted(volumes));
    if (until == null || until.isEmpty())
      throw new IllegalArgumentException("a pass must have at least one right");
    until = Collections.unmodifiableMap(new EnumMap<>(until));
    until.forEach((right, end) -> {
      if (end.isAfter(issued.plus(right.longest(use))))
        throw new IllegalArgumentException("the right '%s' lasts too long".formatted(right.word()));
    });
  }

  public static boolean isId(String text) {
    return ID.matcher(text).matches();
  }

  /** When the last right expires. */
  public Instant end() {
    return Collections.max(until.values());
  }

  public boolean covers(String volume) {
    return Names.matching(volumes).matcher(Names.volumeOf(volume)).matches();
  }

  public boolean coversAll() {
    return volumes.equals(ALL_VOLUMES);
  }

  /** Identifies the pass in logs and messages: "alice (pass 3f2a9c01d4e5b6a7)". */
  public String holder() {
    return "%s (pass %s)".formatted(name, id);
  }

  /**
   * Checks everything except the signature.
   *
   * @throws RefusedException {@code not-authorised}
   */
  public void require(Right right, String volume, Revocations revoked, Instant now)
      throws RefusedException {
    requireValid(revoked, now);
    require(right, now);
    require(volume);
  }

  /**
   * @throws RefusedException {@code not-authorised} if the pass has expired or was revoked
   */
  public void requireValid(Revocations revoked, Instant now) throws RefusedException {
    if (revoked.covers(this)) throw refused("the pass was revoked", "");
    if (!end().isAfter(now)) throw refused("the pass has expired", "it expired at " + end());
    if (issued.isAfter(now.plus(LINK_VALID_FOR)))
      throw refused(
          "the pass was issued in the future; check the clocks of both hosts",
          "it was issued at %s, but this server's time is %s".formatted(issued, now));
  }

  /**
   * @throws RefusedException {@code not-authorised} if the right is missing or has expired
   */
  public void require(Right right, Instant now) throws RefusedException {
    Instant end = until.get(right);
    if (end == null)
      throw refused("the pass does not include the right '%s'".formatted(right.word()), "");
    if (!end.isAfter(now))
      throw refused("the right '%s' has expired".formatted(right.word()), "it expired at " + end);
  }

  /**
   * @throws RefusedException {@code not-authorised} if the pass is for other volumes
   */
  public void require(String volume) throws RefusedException {
    if (!covers(volume))
      throw refused("the pass does not cover this volume", "it is for " + volumes);
  }

  /** A refusal that tells the holder how to get a new pass. */
  public RefusedException refused(String message, String found) {
    return new RefusedException(
        Refusal.of(RefusalCode.NOT_AUTHORISED, message)
            .attempted("use the pass of " + name)
            .found(found)
            .next(
                use == Use.LINK
                    ? "get a new link: backstay console"
                    : "get a new token: backstay group token add"));
  }
}
