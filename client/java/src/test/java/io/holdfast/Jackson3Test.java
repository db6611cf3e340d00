package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.PropertyNamingStrategies.SnakeCaseStrategy;
import tools.jackson.databind.annotation.JsonNaming;
import tools.jackson.databind.node.JsonNodeFactory;

/** An application on Jackson 3 got records full of zeros, and their jobs were deleted. */
class Jackson3Test {
  private static final ByteString FROM_PYTHON = ByteString.copyFromUtf8("{\"user_id\": 17}");

  private final Payloads json = new Payloads(Codec.json(), Map::of);

  @JsonNaming(SnakeCaseStrategy.class)
  record Charge(long userId) {}

  @JsonNaming(SnakeCaseStrategy.class)
  @JsonIgnoreProperties(ignoreUnknown = true)
  record Lenient(long userId) {}

  @JsonNaming(SnakeCaseStrategy.class)
  static class Base {}

  static class Derived extends Base {
    public long userId;
  }

  @JsonNaming(SnakeCaseStrategy.class)
  record Internal(long userId) {
    public boolean isGuest() {
      return userId == 0;
    }
  }

  @JsonNaming(SnakeCaseStrategy.class)
  @com.fasterxml.jackson.databind.annotation.JsonNaming(
      com.fasterxml.jackson.databind.PropertyNamingStrategies.SnakeCaseStrategy.class)
  record Both(long userId) {}

  @Test
  void ignoredAnnotationCannotDropProperties() {
    for (Payloads payloads : List.of(json, new Payloads(Codec.typedJson(), Map::of))) {
      for (Class<?> type : List.of(Charge.class, Lenient.class, Derived.class)) {
        String message = assertThrows(
            IllegalArgumentException.class, () -> payloads.decode(FROM_PYTHON, type)).getMessage();
        assertTrue(message.contains("ignores the @" + JsonNaming.class.getName()), message);
      }
    }
  }

  @Test
  void classStillTravelsBetweenJavaProgramsWithOneWarning() {
    try (var log = new Log()) {
      var value = new Internal(17);
      assertEquals(value, json.decode(json.spec(value).getBody(), Internal.class));
      assertEquals(1, log.with("Internal").size());
    }
  }

  @Test
  void annotationsOfBothVersionsWork() {
    var newer = ByteString.copyFromUtf8("{\"user_id\": 17, \"added_later\": 1}");
    assertEquals(new Both(17), json.decode(newer, Both.class));
  }

  @Test
  void treeOfJackson3IsRejected() {
    var tree = JsonNodeFactory.instance.objectNode().put("n", 1);
    String message =
        assertThrows(IllegalArgumentException.class, () -> json.spec(tree)).getMessage();
    assertTrue(message.contains("ObjectNode"), message);
  }
}
