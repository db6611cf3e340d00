package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Settings and data, without a server. */
class ValuesTest {
  // As the Python library's TypedJson writes it.
  private static final String BILL = """
      {"at":{"$type":"datetime","value":"2027-01-05T10:00:00+01:00"},\
      "due":{"$type":"date","value":"2027-01-05"},"sum":{"$type":"decimal","value":"9.90"},\
      "id":{"$type":"uuid","value":"00000000-0000-0000-0000-000000000001"},\
      "numbers":[9007199254740991,{"$type":"bigint","value":"-9007199254740992"}],\
      "own":{"$type":"object","value":{"$type":"date"}}}""";

  record Bill(OffsetDateTime at, LocalDate due, BigDecimal sum, UUID id, List<Long> numbers,
      Map<String, String> own) {}

  @Test
  void typedJsonMatchesTheOtherLibraries() throws IOException {
    var bill = new Bill(OffsetDateTime.parse("2027-01-05T10:00+01:00"), LocalDate.of(2027, 1, 5),
        new BigDecimal("9.90"), new UUID(0, 1), List.of((1L << 53) - 1, -(1L << 53)),
        Map.of("$type", "date"));
    Codec codec = Codec.typedJson();
    assertEquals(BILL, new String(codec.encode(bill), StandardCharsets.UTF_8));
    assertEquals(bill, codec.decode(utf8(BILL), Bill.class));
    byte[] tagged = utf8("{\"$type\":\"bytes\",\"value\":\"/w==\"}");
    assertArrayEquals(tagged, codec.encode(new byte[] {-1}));
    assertArrayEquals(new byte[] {-1}, (byte[]) codec.decode(tagged, byte[].class));
    assertNull(codec.decode(codec.encode(null), Object.class));
    refused("money", () -> codec.decode(utf8(BILL.replace("decimal", "money")), Object.class));
  }

  record Cleanup() implements Runnable {
    @Override
    public void run() {}
  }

  @Test
  void codeIsNoData() throws IOException {
    Runnable anonymous = new Runnable() {
      @Override
      public void run() {}
    };
    Runnable lambda = anonymous::run;
    var lenient = new ObjectMapper().disable(SerializationFeature.FAIL_ON_EMPTY_BEANS);
    for (Codec codec : List.of(Codec.json(), Codec.typedJson(), Codec.json(lenient))) {
      for (Object code : List.of(lambda, anonymous, Map.of("work", lambda))) {
        refused("ValuesTest$", () -> new Payloads(codec, Map::of).spec(code));
      }
      assertArrayEquals(utf8("[{},{}]"), codec.encode(List.of(new Cleanup(), Map.of())));
    }
  }

  @Test
  void damagedTypedJsonIsReadOrRefused() {
    var random = new Random(1);
    var payloads = new Payloads(Codec.typedJson(), Map::of);
    for (int round = 0; round < 2000; round++) {
      byte[] body = utf8(BILL);
      body[random.nextInt(body.length)] = body[random.nextInt(body.length)];
      try {
        assertInstanceOf(Bill.class, payloads.decode(ByteString.copyFrom(body), Bill.class));
      } catch (IllegalArgumentException error) {
        assertNotNull(error.getMessage());
      }
    }
  }

  @Test
  void endpointsAreReadAsPeopleWriteThem() {
    assertEquals(List.of("a:7400", "b:1", "[::1]:7400", "[::1]:9"),
        Endpoints.parse(" a, b:1\r\n::1\u00a0[::1]:9,a:7400,"));
    for (String wrong : List.of("http://a:1", "a:0", "a:", ":1", "a/b", "[a]:1", "::1:7400")) {
      refused(wrong, () -> Endpoints.parse(wrong));
    }
    refused("is not shown", () -> Endpoints.parse("redis://u:secret,x@a"));
  }

  @Test
  void randomEndpointsAreNormalizedOrRefused() {
    var random = new Random(1);
    for (int round = 0; round < 10_000; round++) {
      var text = new StringBuilder();
      random.ints(random.nextInt(10), 0, 14).forEach(i -> text.append(":::[]a1f0.%, _".charAt(i)));
      try {
        assertTrue(
            Endpoints.parse(text.toString()).stream().allMatch(Endpoints::isAddress), "" + text);
      } catch (IllegalArgumentException error) {
        assertTrue(error.getMessage().contains("endpoint"), text + ": " + error);
      }
    }
  }

  @Test
  void wrongValuesAreRefusedByName() {
    NewJob job = NewJob.of(1);
    refused("dedupKey", () -> job.dedupKey(null));
    refused("dedupKey", () -> job.dedupKey("\ud800"));
    refused("priority", () -> job.priority(-1));
    refused("runAt", () -> job.delay(Duration.ZERO).runAt(Instant.EPOCH));
    refused("hold", () -> Verdict.bury("x").holdQueue(Duration.ZERO));
    refused("token", () -> Client.builder("a").token("a\r\nb: c"));
    refused("timeout", () -> Client.builder("a").timeout(ChronoUnit.FOREVER.getDuration()));
    refused("missing.pem", () -> new Environment(Map.of("HOLDFAST_CA", "missing.pem")).builder());
    var payloads = new Payloads(Codec.json(), Map::of);
    refused("NaN", () -> payloads.spec(Map.of("x", new double[] {Double.NaN})));
    refused("1.5", () -> payloads.decode(ByteString.copyFromUtf8("1.5"), Long.class));
  }

  private static void refused(String name, Executable call) {
    String message = assertThrows(IllegalArgumentException.class, call).getMessage();
    assertTrue(message.contains(name), message);
  }

  private static byte[] utf8(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
