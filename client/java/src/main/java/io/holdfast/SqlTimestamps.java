package io.holdfast;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.std.DateDeserializers;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.DateSerializer;
import java.io.IOException;
import java.sql.Timestamp;
import java.util.Date;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Keeps the nanoseconds of a java.sql.Timestamp, which Jackson cuts to milliseconds. */
final class SqlTimestamps {
  private static final Pattern FINE_FRACTION = Pattern.compile(":\\d\\d\\.(\\d{4,9})");

  private SqlTimestamps() {}

  static void addTo(SimpleModule module) {
    module.addSerializer(Timestamp.class, new Writer());
    module.addDeserializer(Timestamp.class, new Reader());
  }

  // With a @JsonFormat, Jackson replaces these two classes by its own.
  private static final class Writer extends DateSerializer {
    private static final long serialVersionUID = 1;

    @Override
    public void serialize(Date value, JsonGenerator output, SerializerProvider provider)
        throws IOException {
      if (((Timestamp) value).getNanos() % 1_000_000 == 0) {
        super.serialize(value, output, provider);
      } else {
        output.writeString(value.toInstant().toString().replace("Z", "+00:00"));
      }
    }
  }

  private static final class Reader extends DateDeserializers.TimestampDeserializer {
    private static final long serialVersionUID = 1;

    @Override
    public Timestamp deserialize(JsonParser input, DeserializationContext context)
        throws IOException {
      Matcher fraction = FINE_FRACTION.matcher(input.getText());
      Timestamp time = super.deserialize(input, context);
      if (fraction.find()) {
        time.setNanos(Integer.parseInt((fraction.group(1) + "00000").substring(0, 9)));
      }
      return time;
    }
  }
}
