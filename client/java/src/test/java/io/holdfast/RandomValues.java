package io.holdfast;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.type.TypeFactory;
import com.google.common.collect.ImmutableListMultimap;
import com.google.protobuf.ByteString;
import io.holdfast.v1.Lease;
import java.io.ByteArrayInputStream;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.IntBuffer;
import java.sql.Timestamp;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.Period;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.BitSet;
import java.util.Collections;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Makes nested values, each with what a codec must do with it. */
final class RandomValues {
  private static final TypeFactory TYPES = JsonCodec.defaultMapper().getTypeFactory();
  private static final List<String> ZONES =
      List.of("Europe/Berlin", "Europe/Paris", "America/St_Johns", "UTC", "+05:30");

  /** The value must come back as `expected`, or be rejected by a message with `rejectedAs`. */
  record Sample(Object value, JavaType type, Object expected, String rejectedAs) {}

  record Box<T>(T content, String label) {}

  /** Jackson sees only its flag. */
  static final class Hidden {
    private final String secret = "contents";

    public boolean isValid() {
      return !secret.isEmpty();
    }
  }

  private final Random random;
  private final boolean keepsRegions;

  RandomValues(long seed, boolean keepsRegions) {
    random = new Random(seed);
    this.keepsRegions = keepsRegions;
  }

  Sample next() {
    Sample sample = switch (random.nextInt(10)) {
      case 0, 1 -> inBox(opaque());
      case 2, 3, 4 -> same(untyped(3), Object.class);
      case 5 -> zoned();
      default -> typed();
    };
    for (int depth = random.nextInt(4); depth > 0; depth--) {
      sample = nest(sample);
    }
    return sample;
  }

  private Sample nest(Sample inner) {
    String key = pick(List.of("$type", "value", "zone", text()));
    return switch (random.nextInt(5)) {
      case 0 -> wrap(inner, one -> Collections.nCopies(2, one), List.class, inner.type);
      case 1 -> wrap(inner, Collections::singleton, Set.class, inner.type);
      case 2 -> wrap(inner, one -> Collections.singletonMap(key, one), Map.class,
          TYPES.constructType(String.class), inner.type);
      case 3 -> inBox(wrap(inner, Optional::ofNullable, Optional.class, inner.type));
      default -> inBox(inner);
    };
  }

  private Sample inBox(Sample inner) {
    String label = text();
    return wrap(inner, one -> new Box<>(one, label), Box.class, inner.type);
  }

  private static Sample wrap(
      Sample inner, UnaryOperator<Object> wrapper, Class<?> type, JavaType... parameters) {
    return new Sample(wrapper.apply(inner.value), TYPES.constructParametricType(type, parameters),
        wrapper.apply(inner.expected), inner.rejectedAs);
  }

  private Sample typed() {
    Object value = pick(List.<Supplier<Object>>of(
        this::text, random::nextBoolean, random::nextInt, random::nextLong, this::finiteDouble,
        random::nextFloat, () -> (short) random.nextInt(), () -> (char) random.nextInt(0xd800),
        () -> new BigInteger(200, random).negate(), this::decimal, this::instant,
        () -> BigDecimal.valueOf(random.nextInt(1000) * 10L, 2),
        () -> new UUID(random.nextLong(), random.nextLong()), () -> Timestamp.from(instant()),
        () -> new Date(instant().toEpochMilli()), () -> Duration.ofNanos(random.nextLong()),
        () -> OffsetDateTime.ofInstant(instant(), ZoneOffset.ofHours(random.nextInt(-12, 13))),
        () -> LocalDateTime.ofInstant(instant(), ZoneOffset.UTC),
        () -> LocalDate.ofInstant(instant(), ZoneOffset.UTC),
        () -> LocalTime.ofInstant(instant(), ZoneOffset.UTC),
        () -> YearMonth.of(random.nextInt(1, 9999), 7), () -> Period.ofDays(random.nextInt()),
        () -> pick(List.of(DayOfWeek.values())), () -> URI.create("mailto:" + random.nextInt()),
        () -> OptionalLong.of(random.nextLong()))).get();
    return switch (random.nextInt(20)) {
      case 0 -> same(ByteBuffer.wrap(decimal().unscaledValue().toByteArray()), ByteBuffer.class);
      case 1 -> same(JsonNodeFactory.instance.objectNode().put("n", decimal()), JsonNode.class);
      default -> same(value, value.getClass());
    };
  }

  private Sample zoned() {
    ZonedDateTime time = instant().atZone(ZoneId.of(pick(ZONES)));
    return new Sample(time, TYPES.constructType(ZonedDateTime.class),
        keepsRegions ? time : time.withFixedOffsetZone(), null);
  }

  /** Has only the types that a reader gives to JSON without a declared type. */
  private Object untyped(int depth) {
    return switch (random.nextInt(depth == 0 ? 7 : 10)) {
      case 0 -> text();
      case 1 -> random.nextInt();
      case 2 -> random.nextLong(1L << 32, 1L << 53);
      case 3 -> new BigInteger(100, random).setBit(100);
      case 4 -> finiteDouble();
      case 5 -> decimal();
      case 6 -> random.nextBoolean();
      case 7 -> Stream.generate(() -> untyped(depth - 1)).limit(random.nextInt(4)).toList();
      case 8 -> Collections.singletonMap(text(), null);
      default -> Map.of("$type", untyped(depth - 1), "value", untyped(depth - 1));
    };
  }

  private Sample opaque() {
    Object value = pick(List.of(
        ByteString.copyFromUtf8("contents"), BitSet.valueOf(new long[] {5}), new Hidden(),
        IntBuffer.allocate(2), new ByteArrayInputStream(new byte[1]), Stream.of(1),
        CompletableFuture.completedFuture(1), Lease.newBuilder().setToken(1).build(),
        com.google.common.base.Optional.of(1), ImmutableListMultimap.of(1, 2), NewJob.of(1),
        new Job<>(io.holdfast.v1.Job.getDefaultInstance(), Object.class, null), new Object(),
        Double.NaN, Float.NEGATIVE_INFINITY));
    JavaType type = TYPES.constructType(Object.class);
    return switch (random.nextInt(15)) {
      case 0 -> new Sample(Map.of(new Hidden(), 1), type, null, "Hidden");
      case 1 -> new Sample(Map.of(1, "a", "1", "b"), type, null, "Integer");
      default -> new Sample(value, type, null, value.getClass().getSimpleName());
    };
  }

  private static Sample same(Object value, Class<?> type) {
    return new Sample(value, TYPES.constructType(type), value, null);
  }

  private String text() {
    var text = new StringBuilder();
    for (int length = random.nextInt(6); length > 0; length--) {
      text.append(pick(List.of("a", "\"", "\\", "\0", "\n", "é", "😀", "1")));
    }
    return text.toString();
  }

  private double finiteDouble() {
    double any = Double.longBitsToDouble(random.nextLong());
    return pick(List.of(Double.isFinite(any) ? any : 0.1, random.nextDouble(), -0.0, 2e23));
  }

  /** Has more digits than a double, and no trailing zero. */
  private BigDecimal decimal() {
    return new BigDecimal(new BigInteger(90, random).setBit(90).setBit(0), random.nextInt(1, 400));
  }

  private Instant instant() {
    return Instant.ofEpochSecond(random.nextLong(4_000_000_000L), random.nextInt(1_000_000_000));
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
