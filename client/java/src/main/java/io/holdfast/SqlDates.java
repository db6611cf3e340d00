package io.holdfast;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.deser.std.DateDeserializers;
import com.fasterxml.jackson.databind.module.SimpleModule;
import java.io.IOException;
import java.sql.Date;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.TimeZone;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Keeps the day of a java.sql.Date, which is midnight in the JVM's zone. Jackson assumes UTC. */
final class SqlDates {
  private static final Pattern DAY =
      Pattern.compile("(\\d{4}-\\d\\d-\\d\\d)(T00:00:00(\\.0+)?(Z|[+-][\\d:]+)?)?");

  private SqlDates() {}

  static void addTo(SimpleModule module) {
    module.addDeserializer(Date.class, new Reader());
  }

  /** Shows both the day and the instant, because the reader may declare a java.util.Date. */
  static String withLocalOffset(java.util.Date date) {
    int minutes = TimeZone.getDefault().getOffset(date.getTime()) / 60_000;
    return DateTimeFormatter.ISO_OFFSET_DATE_TIME.format(
        Instant.ofEpochMilli(date.getTime()).atOffset(ZoneOffset.ofTotalSeconds(minutes * 60)));
  }

  // With a @JsonFormat, Jackson replaces this class by its own.
  private static final class Reader extends DateDeserializers.SqlDateDeserializer {
    private static final long serialVersionUID = 1;

    @Override
    public Date deserialize(JsonParser input, DeserializationContext context) throws IOException {
      Matcher day = DAY.matcher(input.getText());
      return day.matches() ? Date.valueOf(day.group(1)) : super.deserialize(input, context);
    }
  }
}
