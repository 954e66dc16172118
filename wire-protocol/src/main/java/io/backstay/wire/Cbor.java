package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectWriter;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.cfg.MapperBuilder;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.dataformat.cbor.databind.CBORMapper;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import java.io.IOException;
import java.io.OutputStream;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;

/**
 * Encodes values as CBOR on the wire and as JSON in files and outputs. Records are encoded by field
 * name. A sealed type has a field {@code is} with the subtype's name in kebab case ({@code
 * FullBackup} is {@code full-backup}). Unknown fields are ignored and unknown commands arrive as
 * {@link Command.Unknown}.
 */
public final class Cbor {
  private static final ObjectMapper CBOR = configure(CBORMapper.builder());
  private static final ObjectMapper JSON = configure(JsonMapper.builder());

  private Cbor() {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "is")
  private interface TypeNameMixin {}

  /** Like {@link TypeNameMixin}, but subtypes from a newer release are read as unknown. */
  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "is", defaultImpl = Command.Unknown.class)
  private interface CommandTypeMixin {}

  private static <M extends ObjectMapper, B extends MapperBuilder<M, B>> M configure(B builder) {
    builder
        .addModule(new JavaTimeModule())
        .addModule(new Jdk8Module())
        .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
        .disable(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .enable(DeserializationFeature.READ_UNKNOWN_ENUM_VALUES_USING_DEFAULT_VALUE)
        .disable(MapperFeature.AUTO_DETECT_IS_GETTERS)
        .addMixIn(Message.class, TypeNameMixin.class)
        .addMixIn(Reply.class, TypeNameMixin.class)
        .addMixIn(Command.class, CommandTypeMixin.class)
        .addMixIn(Work.class, TypeNameMixin.class)
        .addMixIn(WorkResult.class, TypeNameMixin.class);
    for (Class<?> sealed :
        List.of(Message.class, Reply.class, Command.class, Work.class, WorkResult.class)) {
      builder.registerSubtypes(subtypes(sealed).toArray(NamedType[]::new));
    }
    return builder.build();
  }

  private static List<NamedType> subtypes(Class<?> sealed) {
    List<NamedType> named = new ArrayList<>();
    for (Class<?> type : sealed.getPermittedSubclasses()) {
      if (type.isSealed()) named.addAll(subtypes(type));
      else named.add(new NamedType(type, toKebabCase(type.getSimpleName())));
    }
    return named.stream().distinct().toList();
  }

  static String toKebabCase(String camel) {
    return camel.replaceAll("(?<=[a-z0-9])(?=[A-Z])", "-").toLowerCase(Locale.ROOT);
  }

  public static byte[] write(Object value) {
    try {
      return CBOR.writeValueAsBytes(value);
    } catch (JacksonException e) {
      throw new IllegalArgumentException("no CBOR for a " + value.getClass().getSimpleName(), e);
    }
  }

  /**
   * @throws MalformedFrameException if the bytes are not valid CBOR for this type
   */
  public static <T> T read(byte[] bytes, Class<T> type) throws MalformedFrameException {
    try {
      T value = CBOR.readValue(bytes, type);
      if (value == null)
        throw new MalformedFrameException("got null instead of a " + type.getSimpleName());
      return value;
    } catch (MalformedFrameException e) {
      throw e;
    } catch (IOException | RuntimeException e) {
      throw new MalformedFrameException(
          "cannot decode %d bytes as a %s: %s"
              .formatted(bytes.length, type.getSimpleName(), reason(e)),
          e);
    }
  }

  /**
   * Decodes a signed protection record. Does not check the signature: a server that acts on the
   * record must use {@code io.backstay.authority} instead.
   */
  public static VolumeRecord decodeVolumeRecord(SignedContent signed)
      throws MalformedFrameException {
    return read(signed.content().toArray(), VolumeRecord.class);
  }

  /**
   * Decodes a signed list of nodes. Like {@link #decodeVolumeRecord}, does not check the signature.
   */
  public static CatalogNodeList decodeNodeList(SignedContent signed)
      throws MalformedFrameException {
    return read(signed.content().toArray(), CatalogNodeList.class);
  }

  private static String reason(Exception e) {
    return e instanceof JsonMappingException mapping
        ? mapping.getOriginalMessage()
        : String.valueOf(e.getMessage());
  }

  /** The JSON mapper for metadata files and outputs; uses the same conventions as CBOR. */
  public static ObjectMapper jsonMapper() {
    return JSON;
  }

  /** The hex SHA-256 of a value's CBOR encoding. Equal inputs have equal hashes. */
  public static String hash(Object value) {
    return hash(CBOR.writer(), value);
  }

  /** Like {@link #hash(Object)}, but independent of the order in which maps list their entries. */
  public static String hashIgnoringMapOrder(Object value) {
    return hash(CBOR.writer(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS), value);
  }

  private static String hash(ObjectWriter writer, Object value) {
    try {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      writer.writeValue(new DigestOutputStream(OutputStream.nullOutputStream(), digest), value);
      return HexFormat.of().formatHex(digest.digest());
    } catch (IOException e) {
      throw new IllegalArgumentException("no CBOR for a " + value.getClass().getSimpleName(), e);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }
}
