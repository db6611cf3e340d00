package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.File;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.sql.Date;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TimeZone;
import org.junit.jupiter.api.Test;

/** Values that Jackson alone would change. */
class KeptValuesTest {
  private final Payloads typed = new Payloads(Codec.typedJson(), Map::of);
  private final List<Payloads> codecs = List.of(new Payloads(Codec.json(), Map::of), typed);

  record Point(int x) {}

  record Id(String text) {
    @Override
    public String toString() {
      return text;
    }
  }

  /** Has the getters of Vavr's list. */
  static final class Cons implements Iterable<Object> {
    private final Object head;

    Cons(Object head) {
      this.head = head;
    }

    public Object getOrNull() {
      return head;
    }

    @Override
    public Iterator<Object> iterator() {
      return List.of(head).iterator();
    }
  }

  static final class Page implements Iterable<Integer> {
    private final List<Integer> rows = List.of(1);

    public List<Integer> getContent() {
      return rows;
    }

    @Override
    public Iterator<Integer> iterator() {
      return rows.iterator();
    }
  }

  static final class Tag {
    private String eTag;

    public String getETag() {
      return eTag;
    }
  }

  @Test
  void sqlDateKeepsItsDayInAnotherZone() {
    TimeZone usual = TimeZone.getDefault();
    try {
      for (Payloads codec : codecs) {
        TimeZone.setDefault(TimeZone.getTimeZone("Europe/Berlin"));
        Date day = Date.valueOf("2027-01-05");
        ByteString body = codec.spec(day).getBody();
        assertEquals(day.getTime(), copy(typed, day, java.util.Date.class).getTime());
        assertEquals(new Date(1234), copy(typed, new Date(1234), Date.class));
        for (String zone : List.of("Europe/Berlin", "America/New_York", "Pacific/Auckland")) {
          TimeZone.setDefault(TimeZone.getTimeZone(zone));
          assertEquals(Date.valueOf("2027-01-05"), codec.<Date>decode(body, Date.class), zone);
        }
      }
    } finally {
      TimeZone.setDefault(usual);
    }
  }

  @Test
  void fieldWithOnlyAGetterArrivesAndUnknownPropertiesAreIgnored() {
    var tag = new Tag();
    tag.eTag = "abc";
    for (Payloads codec : codecs) {
      assertEquals("{\"etag\":\"abc\"}", codec.spec(tag).getBody().toStringUtf8());
      assertEquals("abc", copy(codec, tag, Tag.class).getETag());
      assertEquals(new Point(0), copy(codec, tag, Point.class));
    }
  }

  @Test
  void pathStaysRelativeOrAbsolute() {
    for (Payloads codec : codecs) {
      for (String text : List.of("a/b.txt", "../a b", "logs/10:30", "a:b", "/a b/c:d")) {
        assertEquals(Path.of(text), copy(codec, Path.of(text), Path.class));
        assertEquals(new File(text), copy(codec, new File(text), File.class));
      }
      assertEquals(Path.of(""), copy(codec, Path.of(""), Path.class));
      assertEquals(new File("."), copy(codec, new File(""), File.class));
      assertEquals(new File("./ a"), copy(codec, new File(" a"), File.class));
      assertEquals("file:///a/b", copy(codec, Path.of("/a/b"), String.class));
    }
  }

  @Test
  void valuesThatWouldChangeAreRejected() {
    for (Payloads codec : codecs) {
      expectRejection("Cons", codec, new Cons(1), Object.class);
      expectRejection("Point", codec, Map.of(new Point(1), 1), Object.class);
      expectRejection("range of a float", codec, 1e300, float.class);
      expectRejection("range of a float", codec, List.of(-1e300), float[].class);
      expectRejection("range of a double", codec, new BigDecimal("1e400"), Double.class);
    }
  }

  @Test
  void similarValuesStillArrive() {
    for (Payloads codec : codecs) {
      assertEquals(Map.of("content", List.of(1)), copy(codec, new Page(), Object.class));
      assertEquals(Map.of("a", 1), copy(codec, Map.of(new Id("a"), 1), Object.class));
      assertEquals(Float.MAX_VALUE, copy(codec, Float.MAX_VALUE, Float.class));
      assertEquals(Float.POSITIVE_INFINITY, copy(codec, "Infinity", Float.class));
    }
  }

  private static <T> T copy(Payloads codec, Object value, Class<T> type) {
    return codec.decode(codec.spec(value).getBody(), type);
  }

  private static void expectRejection(String text, Payloads codec, Object value, Class<?> type) {
    var error = assertThrows(IllegalArgumentException.class, () -> copy(codec, value, type));
    assertTrue(error.getMessage().contains(text), error.getMessage());
  }
}
