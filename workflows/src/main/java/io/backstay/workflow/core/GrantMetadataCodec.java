package io.backstay.workflow.core;

import com.fasterxml.jackson.core.JsonPointer;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.protobuf.ByteString;
import io.backstay.wire.Cbor;
import io.temporal.api.common.v1.Payload;
import java.io.IOException;
import java.util.Map;

/**
 * Moves grants into the metadata of Temporal payloads to hide them from the web UI, which shows
 * only payload data. Inputs with the grant in the data are also accepted.
 */
final class GrantMetadataCodec {
  private static final String FIELD = "grant";
  private static final String METADATA = "grants";

  private GrantMetadataCodec() {}

  /** Moves each grant to the metadata, keyed by the path of the object that contained it. */
  static Payload moveToMetadata(Payload payload) throws IOException {
    if (!payload.getData().toStringUtf8().contains('"' + FIELD + '"')) return payload;
    JsonNode json = Cbor.jsonMapper().readTree(payload.getData().toByteArray());
    ObjectNode grants = Cbor.jsonMapper().createObjectNode();
    moveToMetadata(json, JsonPointer.empty(), grants);
    if (grants.isEmpty()) return payload;
    return payload.toBuilder().setData(bytes(json)).putMetadata(METADATA, bytes(grants)).build();
  }

  private static void moveToMetadata(JsonNode json, JsonPointer at, ObjectNode grants) {
    if (!(json instanceof ObjectNode object)) return;
    if (object.hasNonNull(FIELD)) grants.set(at.toString(), object.remove(FIELD));
    for (Map.Entry<String, JsonNode> field : object.properties())
      moveToMetadata(field.getValue(), at.appendProperty(field.getKey()), grants);
  }

  static Payload reinsertGrants(Payload payload) throws IOException {
    if (!payload.containsMetadata(METADATA)) return payload;
    JsonNode json = Cbor.jsonMapper().readTree(payload.getData().toByteArray());
    JsonNode grants =
        Cbor.jsonMapper().readTree(payload.getMetadataOrThrow(METADATA).toByteArray());
    for (Map.Entry<String, JsonNode> grant : grants.properties())
      if (json.at(grant.getKey()) instanceof ObjectNode object) object.set(FIELD, grant.getValue());
    return payload.toBuilder().setData(bytes(json)).build();
  }

  private static ByteString bytes(JsonNode json) throws IOException {
    return ByteString.copyFrom(Cbor.jsonMapper().writeValueAsBytes(json));
  }
}
