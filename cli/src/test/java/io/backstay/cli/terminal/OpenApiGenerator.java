package io.backstay.cli.terminal;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.gateway.http.Route;
import io.backstay.wire.Cbor;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** Generates the OpenAPI 3.1 description of the gateway's routes (rule W7). */
final class OpenApiGenerator {
  private static final String JSON = "application/json";
  private static final String EVENTS = "text/event-stream";

  private final Map<String, ObjectNode> schemas;
  private final Map<String, ObjectNode> used = new TreeMap<>();

  private OpenApiGenerator(Map<String, ObjectNode> schemas) {
    this.schemas = schemas;
  }

  /**
   * @param schemas the content of docs/reference/schemas, by name. The schemas in use are copied,
   *     so that the description is self-contained
   */
  static ObjectNode generate(List<Route> routes, Map<String, ObjectNode> schemas) {
    return new OpenApiGenerator(schemas).document(routes);
  }

  private ObjectNode document(List<Route> routes) {
    ObjectNode document = Cbor.jsonMapper().createObjectNode().put("openapi", "3.1.0");
    document
        .putObject("info")
        .put("title", "Backstay")
        .put("version", "1")
        .put(
            "description",
            "The HTTP API of a Backstay gateway. Later releases may add fields to any answer.");
    document.putArray("servers").addObject().put("url", Route.PREFIX);
    ObjectNode paths = document.putObject("paths");
    for (Route route : routes)
      paths
          .withObjectProperty(route.path())
          .set(route.method().toLowerCase(Locale.ROOT), operation(route));

    ObjectNode components = document.putObject("components");
    components
        .putObject("securitySchemes")
        .putObject("token")
        .put("type", "http")
        .put("scheme", "bearer")
        .put("description", "A token from 'backstay group token add', or from POST /session.");
    ObjectNode error = components.putObject("responses").putObject("error");
    error.put(
        "description",
        "400 invalid input, 401 no valid token, 403 not allowed by the token, 404 not found, 409"
            + " refused in the current state, 429 too many requests, 503 a server is unreachable");
    content(error, JSON, reference("error"));
    components.putObject("schemas").setAll(used);
    return document;
  }

  private ObjectNode operation(Route route) {
    ObjectNode operation = Cbor.jsonMapper().createObjectNode();
    operation
        .put("operationId", id(route))
        .put("summary", route.summary())
        .put("description", access(route));
    ArrayNode security = operation.putArray("security");
    if (route.access() != Route.RequiredAccess.ANONYMOUS) security.addObject().putArray("token");

    ArrayNode parameters = operation.putArray("parameters");
    if (route.path().contains("{volume}"))
      parameter(parameters, "path", new Route.Parameter("volume", true, "the name of a volume"));
    if (route.result().equals(Route.DOWNLOAD)) {
      // The token may be in the form instead of the header.
      security.addObject();
      content(operation.putObject("requestBody"), "application/x-www-form-urlencoded", form(route));
    } else {
      route.parameters().forEach(parameter -> parameter(parameters, "query", parameter));
    }
    route
        .body()
        .ifPresent(body ->
            content(
                operation.putObject("requestBody").put("required", true), JSON, reference(body)));

    ObjectNode responses = operation.putObject("responses");
    success(responses, route.result());
    responses.putObject("default").put("$ref", "#/components/responses/error");
    return operation;
  }

  /** Such as "get-volumes-volume-timeline". */
  private static String id(Route route) {
    return (route.method() + route.path())
        .toLowerCase(Locale.ROOT)
        .replace("}", "")
        .replaceAll("\\W+", "-");
  }

  private static String access(Route route) {
    if (route.access() == Route.RequiredAccess.ANONYMOUS) return "Requires no token.";
    String right =
        route
            .access()
            .right()
            .map(required -> "the right '%s'".formatted(required.externalName()))
            .orElse("any token");
    if (route.path().contains("{volume}")) return "Requires %s for the volume.".formatted(right);
    if (route.access() == Route.RequiredAccess.ANY_TOKEN) return "Requires any token.";
    return route.filtersVolumes()
        ? "Requires %s. The answer is limited to the volumes of the token.".formatted(right)
        : "Requires %s for all volumes.".formatted(right);
  }

  private static void parameter(ArrayNode parameters, String place, Route.Parameter parameter) {
    parameters
        .addObject()
        .put("name", parameter.name())
        .put("in", place)
        .put("required", parameter.required())
        .put("description", parameter.description())
        .set("schema", string());
  }

  private static ObjectNode form(Route route) {
    ObjectNode form = Cbor.jsonMapper().createObjectNode().put("type", "object");
    ObjectNode fields = form.putObject("properties");
    fields.set(
        "token", string().put("description", "required unless the header Authorization is sent"));
    for (Route.Parameter parameter : route.parameters()) {
      fields.set(parameter.name(), string().put("description", parameter.description()));
      if (parameter.required()) form.withArrayProperty("required").add(parameter.name());
    }
    return form;
  }

  private void success(ObjectNode responses, String result) {
    switch (result) {
      case "" -> responses.putObject("204").put("description", "Done");
      case Route.DOWNLOAD ->
          content(
              responses.putObject("200").put("description", "An attachment"),
              result,
              Cbor.jsonMapper().createObjectNode());
      case EVENTS ->
          content(
              responses
                  .putObject("200")
                  .put(
                      "description",
                      "The event 'overview', then a 'change' after each survey. If the stream cannot"
                          + " continue, the last event is an 'error'."),
              result,
              string().set("x-event-data", reference("api-event")));
      default ->
          content(responses.putObject("2XX").put("description", "Done"), JSON, reference(result));
    }
  }

  private static void content(ObjectNode owner, String mediaType, JsonNode schema) {
    owner.putObject("content").putObject(mediaType).set("schema", schema);
  }

  private static ObjectNode string() {
    return Cbor.jsonMapper().createObjectNode().put("type", "string");
  }

  private ObjectNode reference(String name) {
    if (!schemas.containsKey(name))
      throw new IllegalArgumentException(
          "a route uses the schema '%s': add it to schemas.txt".formatted(name));
    if (!used.containsKey(name)) {
      ObjectNode schema = schemas.get(name).deepCopy().without("$schema");
      used.put(name, schema);
      for (JsonNode part : schema.findParents("$ref"))
        ((ObjectNode) part).setAll(reference(part.get("$ref").asText().replace(".json", "")));
    }
    return Cbor.jsonMapper().createObjectNode().put("$ref", "#/components/schemas/" + name);
  }
}
