package io.backstay.host.join;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The line that a person copies from the first host to the new host: "bk2." followed by this record
 * as JSON in URL-safe base64.
 *
 * @param host name of the host that may join
 * @param at host:port that accepts join requests
 * @param authority SHA-256 of the group's CA certificate; the first host must present a certificate
 *     from this CA
 * @param secret known to the two hosts only
 * @param servers names of the servers that the host will run
 */
public record InvitationCode(
    String host, String at, String authority, String secret, List<String> servers) {
  /** Also the version of the messages on a {@link JoinChannel}. */
  private static final int VERSION = 2;

  private static final String PREFIX = "bk" + VERSION + ".";
  private static final Pattern ANY_PREFIX = Pattern.compile("bk(\\d)\\.");

  public InvitationCode {
    servers = List.copyOf(servers);
  }

  public String encode() throws JsonProcessingException {
    return PREFIX
        + Base64.getUrlEncoder()
            .withoutPadding()
            .encodeToString(Cbor.jsonMapper().writeValueAsBytes(this));
  }

  /** Whether an argument is an invitation or a part of one. */
  public static boolean looksLikeInvitation(String word) {
    return ANY_PREFIX.matcher(word.strip()).lookingAt();
  }

  public static InvitationCode parse(String line) throws BackstayException {
    String text = line.strip();
    Matcher prefix = ANY_PREFIX.matcher(text);
    if (prefix.lookingAt() && !text.startsWith(PREFIX))
      throw new BackstayException(
          new UnsupportedFormatException(
                  "this invitation", Integer.parseInt(prefix.group(1)), VERSION)
              .error()
              .attempted("join a group")
              .next("install the same release on both hosts, then create a new invitation"));
    try {
      if (text.startsWith(PREFIX))
        return Cbor.jsonMapper()
            .readValue(
                Base64.getUrlDecoder().decode(text.substring(PREFIX.length())),
                InvitationCode.class);
    } catch (IOException | IllegalArgumentException | NullPointerException e) {
      // Part of the line is probably missing.
    }
    throw ErrorCode.BAD_INPUT
        .exception("this invitation is incomplete")
        .attempted("join a group")
        .found("%d characters".formatted(text.getBytes(StandardCharsets.UTF_8).length))
        .next("copy the whole line that 'backstay host invite' printed on the first host");
  }

  /** Omits the secret, so this may be logged. */
  @Override
  public String toString() {
    return "invitation for %s at %s".formatted(host, at);
  }
}
