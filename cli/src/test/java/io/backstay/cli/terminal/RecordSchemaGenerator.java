package io.backstay.cli.terminal;

import com.fasterxml.classmate.ResolvedType;
import com.fasterxml.classmate.TypeResolver;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonInclude.Include;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.introspect.AnnotatedMember;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.github.victools.jsonschema.generator.CustomDefinition;
import com.github.victools.jsonschema.generator.MemberScope;
import com.github.victools.jsonschema.generator.MethodScope;
import com.github.victools.jsonschema.generator.Option;
import com.github.victools.jsonschema.generator.OptionPreset;
import com.github.victools.jsonschema.generator.SchemaGenerationContext;
import com.github.victools.jsonschema.generator.SchemaGenerator;
import com.github.victools.jsonschema.generator.SchemaGeneratorConfigBuilder;
import com.github.victools.jsonschema.generator.SchemaGeneratorConfigPart;
import com.github.victools.jsonschema.generator.SchemaVersion;
import com.github.victools.jsonschema.module.jackson.JacksonModule;
import io.backstay.model.WorkResult;
import io.backstay.wire.Cbor;
import java.lang.reflect.Field;
import java.lang.reflect.Type;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Generates the schema of what {@link Cbor#jsonMapper} writes for a record. A field can be null if
 * it is an {@code Optional}, a boxed primitive or {@link Nullable}; {@code JsonInclude} says
 * whether it is left out instead. The schemas allow unknown fields, because a later release may add
 * some.
 */
final class RecordSchemaGenerator {
  /** Stands for an answer that is one of two types. */
  interface Either<A, B> {}

  private final JavadocReader javadocs = new JavadocReader();
  private final Map<Class<?>, String> sharedSchemas;

  /**
   * @param sharedSchemas the types that are referred to, with their files
   */
  RecordSchemaGenerator(Map<Class<?>, String> sharedSchemas) {
    this.sharedSchemas = sharedSchemas;
  }

  ObjectNode generate(JavaType type, String title) {
    ObjectNode schema = Cbor.jsonMapper().createObjectNode();
    schema.put("$schema", SchemaVersion.DRAFT_2020_12.getIdentifier()).put("title", title);
    if (!type.hasGenericTypes())
      javadocs.summary(type.getRawClass()).ifPresent(text -> schema.put("description", text));
    return schema.setAll(generator(type.getRawClass()).generateSchema(resolved(type)));
  }

  private SchemaGenerator generator(Class<?> root) {
    SchemaGeneratorConfigBuilder config =
        new SchemaGeneratorConfigBuilder(
                Cbor.jsonMapper().copy(), SchemaVersion.DRAFT_2020_12, OptionPreset.PLAIN_JSON)
            .with(
                Option.INLINE_ALL_SCHEMAS,
                Option.MAP_VALUES_AS_ADDITIONAL_PROPERTIES,
                Option.NONSTATIC_NONVOID_NONGETTER_METHODS,
                Option.FIELDS_DERIVED_FROM_ARGUMENTFREE_METHODS)
            // That option would allow null even where an empty Optional is left out.
            .without(Option.FLATTENED_OPTIONALS);
    config
        .forTypesInGeneral()
        .withPropertySorter((_, _) -> 0)
        .withTypeAttributeOverride((schema, scope, _) -> addCaseName(schema, scope.getType()))
        .withCustomDefinitionProvider((type, context) -> special(type, root, context));
    config.forMethods().withIgnoreCheck(method -> !isComputedField(method));
    config.forMethods().withPropertyNameOverrideResolver(MethodScope::getDeclaredName);
    describe(config.forFields());
    describe(config.forMethods());
    return new SchemaGenerator(config.with(new JacksonModule()).build());
  }

  /** A {@link WorkResult} is always written with the name of its case. */
  private static void addCaseName(ObjectNode schema, ResolvedType type) {
    if (type.isInstanceOf(WorkResult.class))
      schema.withObjectProperty("properties").putObject("is").put("type", "string");
  }

  /** The accessor of a component has the component's annotations, but is not another field. */
  private static boolean isComputedField(MethodScope method) {
    return method.getAnnotation(JsonProperty.class) != null
        && Stream.of(method.getRawMember().getDeclaringClass().getRecordComponents())
            .noneMatch(component -> component.getName().equals(method.getDeclaredName()));
  }

  private void describe(SchemaGeneratorConfigPart<? extends MemberScope<?, ?>> members) {
    members.withTargetTypeOverridesResolver(member ->
        member.getType().isInstanceOf(Optional.class)
            ? member.getType().getTypeParameters()
            : null);
    members.withRequiredCheck(member -> !mayBeLeftOut(member));
    members.withNullableCheck(
        member -> !member.isFakeContainerItemScope() && mayBeNull(member) && !mayBeLeftOut(member));
    members.withDescriptionResolver(
        member -> member.isFakeContainerItemScope() ? null : description(member).orElse(null));
  }

  private Optional<String> description(MemberScope<?, ?> member) {
    return javadocs
        .member(member.getRawMember().getDeclaringClass(), member.getDeclaredName())
        .or(() -> javadocs.summary(member.getType().getErasedType()));
  }

  private static boolean mayBeNull(MemberScope<?, ?> member) {
    ResolvedType type = member.getDeclaredType();
    return Stream.of(Optional.class, Number.class, Boolean.class).anyMatch(type::isInstanceOf)
        || (member.getRawMember() instanceof Field field
            && field.getAnnotatedType().isAnnotationPresent(Nullable.class));
  }

  private static boolean mayBeLeftOut(MemberScope<?, ?> member) {
    JsonInclude own = member.getAnnotationConsideringFieldAndGetter(JsonInclude.class);
    if (own != null) return own.value() != Include.ALWAYS;
    return mayBeNull(member)
        && member.getRawMember().getDeclaringClass().isAnnotationPresent(JsonInclude.class);
  }

  /** Returns null for a type that the library describes correctly by itself. */
  private CustomDefinition special(
      ResolvedType type, Class<?> root, SchemaGenerationContext context) {
    Class<?> raw = type.getErasedType();
    ObjectNode schema = Cbor.jsonMapper().createObjectNode();
    AnnotatedMember value =
        Cbor.jsonMapper()
            .getSerializationConfig()
            .introspect(Cbor.jsonMapper().constructType(raw))
            .findJsonValueAccessor();
    if (sharedSchemas.containsKey(raw) && raw != root) schema.put("$ref", sharedSchemas.get(raw));
    else if (raw == Either.class) {
      ArrayNode cases = schema.putArray("anyOf");
      type.getTypeParameters()
          .forEach(resolvedType -> cases.add(context.createDefinitionReference(resolvedType)));
    } else if (raw.isEnum())
      schema
          .put("type", "string")
          .set("enum", Cbor.jsonMapper().valueToTree(raw.getEnumConstants()));
    else if (value != null)
      return inline(context.createDefinition(context.getTypeContext().resolve(value.getRawType())));
    else if (raw == Duration.class) schema.put("type", "string").put("format", "duration");
    else if (raw == Path.class || raw == byte[].class) schema.put("type", "string");
    else if (raw == JsonNode.class) schema.put("type", "object");
    else if (raw.isSealed())
      throw new IllegalArgumentException("no schema for the cases of " + raw);
    else return null;
    return inline(schema);
  }

  private static CustomDefinition inline(ObjectNode schema) {
    return new CustomDefinition(schema, true);
  }

  private static ResolvedType resolved(JavaType type) {
    Type[] arguments =
        type.getBindings().getTypeParameters().stream()
            .map(RecordSchemaGenerator::resolved)
            .toArray(Type[]::new);
    return new TypeResolver().resolve(type.getRawClass(), arguments);
  }
}
