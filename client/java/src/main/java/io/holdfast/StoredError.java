package io.holdfast;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.holdfast.v1.FailureReport;
import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A step's error as the JSON of an ERROR row. Not thread-safe. */
final class StoredError {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Pattern PRIVATE =
      Pattern.compile("(?i)request|response|header|cookie|auth|token|secret|password");
  private static final Set<Class<?>> SCALARS = Set.of(String.class, Boolean.class, Integer.class,
      Long.class, Short.class, Byte.class, Double.class, Float.class, Character.class);
  private static final String HTTP_STATUS = "org.springframework.http.HttpStatusCode";
  private static final int CHAIN_MAX = 4;
  private static final int FIELD_CHARS_MAX = 256;

  private final ObjectNode json;
  private boolean rebuilt = true;

  private StoredError(ObjectNode json) {
    this.json = json;
  }

  /** Runs the user's code. */
  static StoredError of(Throwable error) {
    List<Throwable> chain = Failures.chain(error, CHAIN_MAX + 1);
    ObjectNode json = describe(error).put("next", "");
    chain.stream().limit(CHAIN_MAX).skip(1)
        .forEach(cause -> json.withArray("wrapped").add(describe(cause)));
    return new StoredError(chain.size() > CHAIN_MAX ? json.put("partial", true) : json);
  }

  static StoredError in(Step row) {
    ObjectNode json = JSON.createObjectNode()
        .put("type", row.getFailure().getType()).put("message", row.getFailure().getMessage());
    try {
      if (JSON.readTree(StepRows.text(row)) instanceof ObjectNode stored) {
        json = stored;
      }
    } catch (IOException foreign) {
      json.put("partial", true);
    }
    return new StoredError(json);
  }

  String type() {
    return json.path("type").asText();
  }

  /** Returns what the handler went on to in the first run, or "". */
  String next() {
    return json.path("next").asText();
  }

  /** Returns whether the thread that got the error went on by itself. */
  boolean isHandledInBranch() {
    return !next().isEmpty() && !json.path("joined").asBoolean();
  }

  void setKnownRows(int count) {
    json.put("at", count);
  }

  void setNext(String name, boolean afterJoin) {
    json.put("next", name).put("joined", afterJoin);
  }

  /** Returns whether something of the error or its causes is left out. */
  boolean isPartial() {
    boolean partial = json.has("partial");
    for (JsonNode cause : json.path("wrapped")) {
      partial |= cause.has("partial");
    }
    return partial;
  }

  /** Returns false if {@link #rebuild} has left something out. */
  boolean isRebuilt() {
    return rebuilt;
  }

  FailureReport.Builder report() {
    return FailureReport.newBuilder().setType(type()).setMessage(json.path("message").asText(""));
  }

  Step.Builder row(String name) {
    return StepRows.row(StepKind.STEP_KIND_ERROR, name, ResultFormat.RESULT_FORMAT_JSON,
        json.toString()).setFailure(report());
  }

  /** Runs the user's code. */
  Exception rebuild(String step) {
    Exception cause = null;
    JsonNode wrapped = json.path("wrapped");
    for (int i = Math.min(wrapped.size(), CHAIN_MAX) - 1; i >= 0; i--) {
      cause = rebuild(step, wrapped.path(i), cause);
    }
    return rebuild(step, json, cause);
  }

  private Exception rebuild(String step, JsonNode one, Exception cause) {
    String type = one.path("type").asText();
    String message = one.path("message").textValue();
    if (type.equals(Verdict.class.getName())) {
      boolean buries = one.path("fields").path("ending").asText().equals(Ending.BURIED.name());
      return (buries ? Verdict.bury(message) : Verdict.retry(message)).because(cause);
    }
    var standIn = new StepFailedException(step, type, message, cause);
    try {
      if (ErrorClasses.create(type, message) instanceof Exception error) {
        for (Field field : fields(error)) {
          JsonNode value = one.path("fields").get(field.getName());
          JsonNode status = one.path("missing").path(field.getName()).path("value");
          if (value != null && isStored(field)) {
            field.set(error, JSON.treeToValue(value, field.getType()));
          } else if (status.isInt() && isHttpStatus(field)) {
            field.set(error,
                field.getType().getMethod("valueOf", int.class).invoke(null, status.asInt()));
          }
        }
        if (cause != null) {
          error.initCause(cause);
        }
        rebuilt &= !one.path("partial").asBoolean() && Objects.equals(error.getMessage(), message);
        return error;
      }
    } catch (ReflectiveOperationException | IOException | RuntimeException changed) {
      standIn.addSuppressed(changed);
    }
    rebuilt = false;
    return standIn;
  }

  private static ObjectNode describe(Throwable error) {
    ErrorClasses.noteThrown(error.getClass());
    ObjectNode json = JSON.createObjectNode().put("type", error.getClass().getName());
    ObjectNode kept = json.putObject("fields");
    ObjectNode missing = JSON.createObjectNode();
    boolean partial;
    try {
      String message = error.getMessage();
      partial = message != null
          && !json.put("message", Failures.cut(message)).get("message").asText().equals(message);
      for (Field field : fields(error)) {
        JsonNode value = isStored(field) ? JSON.valueToTree(field.get(error)) : null;
        if (value != null && value.toString().length() <= FIELD_CHARS_MAX
            && kept.size() < Rules.ERROR_FIELDS_MAX) {
          kept.set(field.getName(), value);
        } else if (!field.trySetAccessible() || field.get(error) != null) {
          partial = true;
          if (isHttpStatus(field)) {
            missing.putObject(field.getName())
                .put("value", (int) field.getType().getMethod("value").invoke(field.get(error)));
          } else if (missing.size() < Rules.ERROR_FIELDS_MAX) {
            missing.putObject(field.getName());
          }
        }
      }
    } catch (ReflectiveOperationException | RuntimeException unreadable) {
      partial = true;
    }
    return partial ? json.put("partial", true).set("missing", missing) : json;
  }

  private static boolean isHttpStatus(Field field) {
    return field.getType().getName().equals(HTTP_STATUS) && field.trySetAccessible();
  }

  private static boolean isStored(Field field) {
    Class<?> type = field.getType();
    return (type.isPrimitive() || type.isEnum() || SCALARS.contains(type))
        && !PRIVATE.matcher(field.getName()).find() && field.trySetAccessible();
  }

  private static List<Field> fields(Throwable error) {
    return Stream.<Class<?>>iterate(
            error.getClass(), type -> type != Throwable.class, Class::getSuperclass)
        .flatMap(type -> Stream.of(type.getDeclaredFields()))
        .filter(field -> !Modifier.isStatic(field.getModifiers())).toList();
  }
}
