package io.backstay.gateway.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.backstay.client.status.StatusReport;
import io.backstay.gateway.survey.Surveys;
import io.backstay.model.Pass;
import io.backstay.wire.Cbor;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Hides the names of the volumes that a pass does not cover.
 *
 * @param all the names of the group's volumes
 */
record OtherVolumes(Pass pass, Set<String> all) {
  private static final Pattern WORD = Pattern.compile("[A-Za-z0-9_-]+");

  /** The fields that quote servers, which may name another volume that is in the way. */
  private static final Set<String> QUOTING =
      Set.of("waiting", "alarm", "error", "evidence", "first", "why", "trouble");

  /** An answer from this survey, as the holder of the pass may see it. */
  static Object hide(Object answer, Pass pass, Surveys.Result survey) {
    if (pass.coversAll()) return answer;
    Set<String> all =
        survey.report().volumes().stream()
            .map(StatusReport.Volume::name)
            .collect(Collectors.toSet());
    return new OtherVolumes(pass, all).hide(Cbor.json().valueToTree(answer));
  }

  JsonNode hide(JsonNode answer) {
    return masked(answer, false);
  }

  private JsonNode masked(JsonNode value, boolean isQuoted) {
    return switch (value) {
      case ObjectNode object -> {
        for (var field : object.properties())
          if (!field.getKey().equals("code"))
            field.setValue(masked(field.getValue(), isQuoted || QUOTING.contains(field.getKey())));
        yield object;
      }
      case ArrayNode array ->
          array.arrayNode().addAll(array.valueStream().map(one -> masked(one, isQuoted)).toList());
      case TextNode text when isQuoted ->
          new TextNode(
              WORD.matcher(text.asText())
                  .replaceAll(word -> isHidden(word.group()) ? "(another volume)" : word.group()));
      default -> value;
    };
  }

  private boolean isHidden(String name) {
    return all.contains(name) && !pass.covers(name);
  }
}
