package io.holdfast;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.holdfast.v1.FollowUp;
import io.holdfast.v1.JobEnd;
import io.holdfast.v1.JobSpec;
import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.WorkResult;
import java.io.IOException;
import java.lang.reflect.Type;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** Encodes and decodes jobs and results, in the formats of the Python and Node libraries. */
record Payloads(Codec codec, Supplier<Map<String, String>> traceAttributes) {
  static final WorkResult NO_RESULT = result(ResultFormat.RESULT_FORMAT_NONE, ByteString.EMPTY);

  /** Takes plain data or a NewJob, and adds the caller's trace if there is room for it. */
  JobSpec spec(Object item) {
    JobSpec.Builder spec = untracedSpec(item);
    Map<String, String> trace = traceAttributes.get();
    int own = spec.getAttributesCount() + spec.getTypedAttributesCount();
    if (own + trace.size() <= ServerLimits.ATTRIBUTES_MAX) {
      trace.forEach((key, text) -> spec.putAttributes(key, spec.getAttributesOrDefault(key, text)));
    }
    return spec.build();
  }

  JobSpec.Builder untracedSpec(Object item) {
    NewJob job = NewJob.of(item);
    return job.options().setBody(encode(job.data()));
  }

  List<JobSpec> specs(Iterable<?> items) {
    var specs = new ArrayList<JobSpec>();
    for (Object item : Checks.present(items, "items")) {
      try {
        specs.add(spec(item));
      } catch (IllegalArgumentException error) {
        throw new IllegalArgumentException(
            "items[" + specs.size() + "]: " + error.getMessage() + ". No job was added", error);
      }
    }
    return specs;
  }

  FollowUp.Builder followUp(String queue, Object item) {
    JobSpec job = spec(item);
    FollowUps.check(Checks.nonEmpty(queue, "queue"), job);
    return FollowUp.newBuilder().setQueue(queue).setJob(job);
  }

  <T> T decode(ByteString body, Type type) {
    return decodeWith(codec, body, type);
  }

  /** A value that cannot be kept becomes a lost result that says why. */
  WorkResult encodeResult(Object value) {
    if (value == null) {
      return NO_RESULT;
    }
    try {
      WorkResult result = resultOf(value);
      Checks.range(result.getValue().size(), 0, ServerLimits.RESULT_BYTES_MAX,
          "the result's size in bytes");
      return result;
    } catch (RuntimeException | StackOverflowError error) {
      return result(
          ResultFormat.RESULT_FORMAT_LOST, ByteString.copyFromUtf8(Failures.message(error)));
    }
  }

  /** Throws an IllegalArgumentException for a value that cannot be kept. */
  WorkResult encodeOrThrow(Object value) {
    WorkResult result = encodeResult(value);
    if (result.getFormat() == ResultFormat.RESULT_FORMAT_LOST) {
      throw new IllegalArgumentException(result.getValue().toStringUtf8());
    }
    return result;
  }

  /** Returns the body that has the same data as a result. */
  ByteString bodyOf(WorkResult data) {
    ByteString value = data.getValue();
    return switch (data.getFormat()) {
      case RESULT_FORMAT_NONE -> encode(null);
      case RESULT_FORMAT_TEXT -> encode(value.toStringUtf8());
      case RESULT_FORMAT_BYTES -> writesJson() ? encode(value.toByteArray()) : value;
      default -> value;
    };
  }

  static void warnIfLost(WorkResult result, String queue, Warnings warnings) {
    if (result.getFormat() == ResultFormat.RESULT_FORMAT_LOST) {
      warnings.log(WarningKind.RESULT_LOST, queue,
          "A result was dropped: " + result.getValue().toStringUtf8() + ".");
    }
  }

  <T> T decodeResult(JobEnd end, Class<T> type) {
    return decodeResult(end.hasResult() ? end.getResult() : NO_RESULT, type);
  }

  @SuppressWarnings("unchecked") // Each case returns a value of this type.
  <T> T decodeResult(WorkResult result, Type type) {
    ByteString value = result.getValue();
    return (T) switch (result.getFormat()) {
      case RESULT_FORMAT_NONE -> null;
      case RESULT_FORMAT_LOST -> throw new IllegalArgumentException(value.toStringUtf8());
      case RESULT_FORMAT_TEXT -> convert(value.toStringUtf8(), type);
      case RESULT_FORMAT_JSON -> decodeWith(writesJson() ? codec : Codec.json(), value, type);
      default -> decodeBytes(value, type);
    };
  }

  private Object decodeBytes(ByteString value, Type type) {
    if (writesJson() && type == ByteString.class) {
      return value;
    }
    return writesJson() && type instanceof Class<?> plain && plain.isAssignableFrom(byte[].class)
        ? value.toByteArray() : decode(value, type);
  }

  private static Object convert(String text, Type type) {
    Object value = type == byte[].class ? text.getBytes(StandardCharsets.UTF_8) : text;
    if (type instanceof Class<?> plain && plain.isInstance(value)) {
      return value;
    }
    ObjectMapper mapper = JsonCodec.defaultMapper();
    return mapper.convertValue(text, mapper.constructType(type));
  }

  private WorkResult resultOf(Object value) {
    if (!writesJson()) {
      return result(ResultFormat.RESULT_FORMAT_BYTES, encode(value));
    } else if (value instanceof String text) {
      Checks.text(text, "the String");
      return result(ResultFormat.RESULT_FORMAT_TEXT, ByteString.copyFromUtf8(text));
    } else if (value instanceof byte[] bytes) {
      return result(ResultFormat.RESULT_FORMAT_BYTES, ByteString.copyFrom(bytes));
    } else if (value instanceof ByteString bytes) {
      return result(ResultFormat.RESULT_FORMAT_BYTES, bytes);
    }
    return result(ResultFormat.RESULT_FORMAT_JSON, encode(value));
  }

  /** Any other codec may encrypt, so no result bypasses it. */
  private boolean writesJson() {
    return codec instanceof JsonCodec || codec instanceof TypedJsonCodec;
  }

  private ByteString encode(Object value) {
    try {
      return ByteString.copyFrom(codec.encode(value));
    } catch (IOException error) {
      throw new IllegalArgumentException("could not encode the data: " + error.getMessage(), error);
    }
  }

  @SuppressWarnings("unchecked") // The codec promises a value of this type.
  private static <T> T decodeWith(Codec codec, ByteString body, Type type) {
    try {
      return (T) codec.decode(body.toByteArray(), type);
    } catch (IOException error) {
      throw new IllegalArgumentException(
          "could not decode the data as " + type.getTypeName() + ": " + error.getMessage(), error);
    }
  }

  private static WorkResult result(ResultFormat format, ByteString value) {
    return WorkResult.newBuilder().setFormat(format).setValue(value).build();
  }
}
