package io.backstay.worker;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import io.backstay.wire.Cbor;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.common.v1.Payload;
import io.temporal.api.common.v1.SearchAttributes;
import io.temporal.api.failure.v1.Failure;
import io.temporal.api.sdk.v1.UserMetadata;
import io.temporal.api.update.v1.Acceptance;
import io.temporal.api.update.v1.Rejection;
import io.temporal.api.update.v1.Request;
import io.temporal.api.update.v1.Response;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Encrypts all payloads and failure messages in requests to Temporal, and decrypts those in the
 * responses. This is transparent to the rest of Backstay. Search attributes stay readable, because
 * Temporal searches them.
 */
final class EncryptionInterceptor implements ClientInterceptor {
  /** Temporal passes these messages to workers in a field of type Any. */
  private static final List<Class<? extends Message>> UPDATES =
      List.of(Request.class, Response.class, Acceptance.class, Rejection.class);

  private static final String MESSAGE = "message";
  private static final String STACK_TRACE = "stack_trace";

  private final PayloadCipher key;

  EncryptionInterceptor(PayloadCipher key) {
    this.key = key;
  }

  @Override
  public <Q, A> ClientCall<Q, A> interceptCall(
      MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
    return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
      @Override
      public void start(Listener<A> replies, Metadata headers) {
        super.start(new DecryptingListener<>(replies), headers);
      }

      @Override
      public void sendMessage(Q request) {
        super.sendMessage(transform(request, EncryptionInterceptor.this::encrypt));
      }
    };
  }

  /** A response that cannot be decrypted fails the call, not the run. */
  private final class DecryptingListener<A> extends SimpleForwardingClientCallListener<A> {
    private Optional<Status> failure = Optional.empty();

    DecryptingListener(ClientCall.Listener<A> replies) {
      super(replies);
    }

    @Override
    public void onMessage(A response) {
      A readable;
      try {
        readable = transform(response, EncryptionInterceptor.this::decrypt);
      } catch (StatusRuntimeException e) {
        failure = Optional.of(e.getStatus());
        return;
      }
      super.onMessage(readable);
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      super.onClose(failure.orElse(status), trailers);
    }
  }

  private Message encrypt(Message part) {
    return switch (part) {
      case Payload payload -> key.encrypt(payload);
      // Only the web UI uses this metadata. If encrypted, it would exceed Temporal's size limit.
      case UserMetadata _ -> UserMetadata.getDefaultInstance();
      case Failure failure ->
          failure.toBuilder()
              .setMessage("Encoded failure")
              .clearStackTrace()
              .setEncodedAttributes(key.encrypt(texts(failure)))
              .build();
      default -> part;
    };
  }

  /** Uses the same format as Temporal's own converter. */
  private static Payload texts(Failure failure) {
    try {
      byte[] json =
          Cbor.jsonMapper()
              .writeValueAsBytes(
                  Map.of(MESSAGE, failure.getMessage(), STACK_TRACE, failure.getStackTrace()));
      return Payload.newBuilder()
          .putMetadata("encoding", ByteString.copyFromUtf8("json/plain"))
          .setData(ByteString.copyFrom(json))
          .build();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Message decrypt(Message part) {
    return switch (part) {
      case Payload payload -> key.decrypt(payload);
      case Failure failure when failure.hasEncodedAttributes() -> withTexts(failure);
      default -> part;
    };
  }

  private static Failure withTexts(Failure failure) {
    try {
      JsonNode texts =
          Cbor.jsonMapper().readTree(failure.getEncodedAttributes().getData().toByteArray());
      return failure.toBuilder()
          .setMessage(texts.path(MESSAGE).asText())
          .setStackTrace(texts.path(STACK_TRACE).asText())
          .clearEncodedAttributes()
          .build();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @SuppressWarnings("unchecked") // The transformation preserves the type.
  private static <T> T transform(T message, UnaryOperator<Message> change) {
    return (T) each((Message) message, change);
  }

  /** Transforms the parts of a message, innermost first. */
  private static Message each(Message message, UnaryOperator<Message> change) {
    return switch (message) {
      case SearchAttributes _ -> message;
      case Payload _ -> change.apply(message);
      case Any any -> each(any, change);
      default -> {
        Message.Builder changed = message.toBuilder();
        for (Map.Entry<FieldDescriptor, Object> field : message.getAllFields().entrySet())
          if (field.getKey().getJavaType() == FieldDescriptor.JavaType.MESSAGE)
            changed.setField(
                field.getKey(),
                field.getValue() instanceof List<?> list
                    ? list.stream().map(element -> each((Message) element, change)).toList()
                    : each((Message) field.getValue(), change));
        yield change.apply(changed.build());
      }
    };
  }

  private static Any each(Any any, UnaryOperator<Message> change) {
    try {
      for (Class<? extends Message> type : UPDATES)
        if (any.is(type)) return Any.pack(each(any.unpack(type), change));
      return any;
    } catch (InvalidProtocolBufferException e) {
      throw new UncheckedIOException(e);
    }
  }
}
