package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.google.protobuf.ByteString;
import io.holdfast.v1.JobEnd;
import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.WorkResult;
import java.math.BigDecimal;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A value comes back equal, is converted as documented, or is rejected by its type's name. */
class RoundTripTest {
  private static final long SEED = Long.getLong("seed", 1);
  private static final int VALUES = Integer.getInteger("values", 3000);

  private final Payloads json = new Payloads(Codec.json(), Map::of);
  private final Payloads typed = new Payloads(Codec.typedJson(), Map::of);

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
  @JsonSubTypes(@JsonSubTypes.Type(value = Paid.class, name = "paid"))
  interface Event {}

  record Paid(Map<String, Object> details) implements Event {}

  /** Has only a flag, but hides nothing. */
  static final class Switch {
    private final boolean on = true;
    private final transient String cache = "";

    public boolean isOn() {
      return on && cache.isEmpty();
    }
  }

  @Test
  void randomValuesSurviveJson() {
    check(json, new RandomValues(SEED, false));
  }

  @Test
  void randomValuesSurviveTypedJson() {
    check(typed, new RandomValues(SEED, true));
  }

  // A ByteString was written as {"empty":false,"validUtf8":true}.
  @Test
  void bodyOfAnotherJobPassesUnchanged() {
    ByteString body = ByteString.copyFrom(new byte[] {'"', -1});
    assertEquals(body, json.spec(body).getBody());
    assertEquals(body, json.decode(body, ByteString.class));
    for (Payloads payloads : List.of(json, typed)) {
      assertEquals(body, payloads.decodeResult(end(payloads.encodeResult(body)), ByteString.class));
    }
    assertThrows(IllegalArgumentException.class, () -> typed.spec(body));
  }

  @Test
  void fractionIsDoubleUnlessThatWouldRoundIt() {
    var text = ByteString.copyFromUtf8("[9.90, 1e23, 2e23, 0.10000000000000000001, 1e400, 1e-400]");
    List<Object> numbers = List.of(9.9, 1e23, 2e23, new BigDecimal("0.10000000000000000001"),
        new BigDecimal("1e400"), new BigDecimal("1e-400"));
    assertEquals(numbers, json.decode(text, Object.class));
    assertEquals(numbers, typed.decode(text, Object.class));
    // Jackson buffers whatever comes before the type's name.
    var late = "{\"details\": {\"all\": " + text.toStringUtf8() + "}, \"kind\": \"paid\"}";
    assertEquals(
        new Paid(Map.of("all", numbers)), json.decode(ByteString.copyFromUtf8(late), Event.class));
  }

  // Programs cast these to Double. Python, Node and Go print the first four, and C the others.
  @Test
  void doubleFromAnotherLanguageStaysDouble() {
    for (String text : List.of("5e-324", "1e-323", "5.684341886080802e-14", "0.30000000000000004",
        "0.10000000000000001", "2.9802322387695313e-08", "0.10000000000000000555")) {
      for (Payloads payloads : List.of(json, typed)) {
        Object number = payloads.decode(ByteString.copyFromUtf8(text), Object.class);
        assertEquals(Double.valueOf(text), number, text);
      }
    }
  }

  @Test
  void otherLanguagesReadZonedTimeAsIso8601() {
    var time = ZonedDateTime.parse("2027-01-05T10:00:00+01:00[Europe/Berlin]");
    assertEquals("\"2027-01-05T10:00:00+01:00\"", json.spec(time).getBody().toStringUtf8());
    ByteString body = typed.spec(time).getBody();
    assertEquals("{\"$type\":\"datetime\",\"value\":\"2027-01-05T10:00:00+01:00\","
        + "\"zone\":\"Europe/Berlin\"}", body.toStringUtf8());
    assertEquals(time.toInstant(), typed.decode(body, Instant.class));
  }

  @Test
  void classWithOnlyFlagsIsAccepted() {
    assertEquals("{\"on\":true}", json.spec(new Switch()).getBody().toStringUtf8());
  }

  private static void check(Payloads payloads, RandomValues values) {
    System.out.println(VALUES + " values with -Dseed=" + SEED);
    for (int i = 0; i < VALUES; i++) {
      RandomValues.Sample sample = values.next();
      assertAll("value " + i + " of seed " + SEED + ", a " + sample.type(), () -> {
        if (sample.rejectedAs() == null) {
          expectRoundTrip(payloads, sample);
        } else {
          expectRejection(payloads, sample);
        }
      });
    }
  }

  private static void expectRoundTrip(Payloads payloads, RandomValues.Sample sample) {
    ByteString body = payloads.spec(sample.value()).getBody();
    assertEquals(sample.expected(), payloads.decode(body, sample.type()));
    WorkResult result = payloads.encodeResult(sample.value());
    if (sample.type().hasGenericTypes()) { // A wait takes only a class.
      assertEquals(ResultFormat.RESULT_FORMAT_JSON, result.getFormat());
      assertEquals(body, result.getValue());
    } else {
      Class<?> type = sample.type().getRawClass();
      assertEquals(sample.expected(), payloads.decodeResult(end(result), type));
    }
  }

  private static void expectRejection(Payloads payloads, RandomValues.Sample sample) {
    var error = assertThrows(
        IllegalArgumentException.class, () -> payloads.spec(sample.value()), sample.rejectedAs());
    assertTrue(error.getMessage().contains(sample.rejectedAs()), error.getMessage());
    WorkResult result = payloads.encodeResult(sample.value());
    assertEquals(ResultFormat.RESULT_FORMAT_LOST, result.getFormat());
    assertTrue(result.getValue().toStringUtf8().contains(sample.rejectedAs()), result.toString());
  }

  private static JobEnd end(WorkResult result) {
    return JobEnd.newBuilder().setResult(result).build();
  }
}
