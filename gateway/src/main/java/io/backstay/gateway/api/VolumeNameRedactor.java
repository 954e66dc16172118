package io.backstay.gateway.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.backstay.client.status.StatusReport;
import io.backstay.gateway.survey.SurveyPoller;
import io.backstay.model.AccessToken;
import io.backstay.wire.Cbor;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Hides the names of the volumes that a token does not cover.
 *
 * @param allVolumes the names of the group's volumes
 */
record VolumeNameRedactor(AccessToken token, Set<String> allVolumes) {
  private static final Pattern WORD = Pattern.compile("[A-Za-z0-9_-]+");

  /** The fields that quote servers, which may name another volume that is in the way. */
  private static final Set<String> FREE_TEXT_FIELDS =
      Set.of("waiting", "alarm", "error", "evidence", "first", "reason", "errors");

  /** An answer from this survey, as the holder of the token may see it. */
  static Object redact(Object response, AccessToken token, SurveyPoller.Result survey) {
    if (token.coversAllVolumes()) return response;
    Set<String> allVolumes =
        survey.report().volumes().stream()
            .map(StatusReport.Volume::name)
            .collect(Collectors.toSet());
    return new VolumeNameRedactor(token, allVolumes)
        .redact(Cbor.jsonMapper().valueToTree(response));
  }

  JsonNode redact(JsonNode response) {
    return redactNode(response, false);
  }

  private JsonNode redactNode(JsonNode value, boolean isQuoted) {
    return switch (value) {
      case ObjectNode object -> {
        for (var field : object.properties())
          if (!field.getKey().equals("code"))
            field.setValue(
                redactNode(
                    field.getValue(), isQuoted || FREE_TEXT_FIELDS.contains(field.getKey())));
        yield object;
      }
      case ArrayNode array ->
          array
              .arrayNode()
              .addAll(array.valueStream().map(element -> redactNode(element, isQuoted)).toList());
      case TextNode text when isQuoted ->
          new TextNode(
              WORD.matcher(text.asText())
                  .replaceAll(word -> isHidden(word.group()) ? "(another volume)" : word.group()));
      default -> value;
    };
  }

  private boolean isHidden(String name) {
    return allVolumes.contains(name) && !token.coversVolume(name);
  }
}
