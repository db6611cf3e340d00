package io.holdfast;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.NumberOutput;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;

/**
 * Reads a fraction whose Java type is open, such as a value of a map, without rounding it. It is a
 * Double if a program may have printed it from one, and otherwise a BigDecimal.
 */
final class ExactNumbers extends JsonParserDelegate {
  private static final int DIGITS_OF_DOUBLE = 15;

  ExactNumbers(JsonParser parser) {
    super(parser);
  }

  @Override
  public NumberType getNumberType() throws IOException {
    return exceedsDouble() ? NumberType.BIG_DECIMAL : super.getNumberType();
  }

  // Jackson has this method from version 2.17 on.
  @Override
  public NumberTypeFP getNumberTypeFP() throws IOException {
    return exceedsDouble() ? NumberTypeFP.BIG_DECIMAL : super.getNumberTypeFP();
  }

  @Override
  public Number getNumberValue() throws IOException {
    return exceedsDouble() ? getDecimalValue() : super.getNumberValue();
  }

  @Override
  public Object getNumberValueDeferred() throws IOException {
    return exceedsDouble() ? getDecimalValue() : super.getNumberValueDeferred();
  }

  private boolean exceedsDouble() throws IOException {
    if (!hasToken(JsonToken.VALUE_NUMBER_FLOAT)) {
      return false;
    }
    String text = getText();
    // The first case includes NaN and Infinity, which a mapper may allow.
    if (text.length() <= DIGITS_OF_DOUBLE && text.indexOf('e') < 0 && text.indexOf('E') < 0) {
      return false;
    }
    double nearest = Double.parseDouble(text);
    return Double.isInfinite(nearest) || !isPrintOf(nearest, text);
  }

  /** Programs print the shortest form, that of Java 17, or a fixed number of digits (%.17g). */
  private static boolean isPrintOf(double value, String text) {
    String shortest = NumberOutput.toString(value, true);
    if (text.equals(shortest)) {
      return true;
    }
    var number = new BigDecimal(text);
    return number.compareTo(new BigDecimal(shortest)) == 0
        || number.compareTo(BigDecimal.valueOf(value)) == 0
        || roundsTo(value, number, RoundingMode.HALF_UP)
        || roundsTo(value, number, RoundingMode.HALF_DOWN);
  }

  private static boolean roundsTo(double value, BigDecimal number, RoundingMode ties) {
    return number.compareTo(new BigDecimal(value, new MathContext(number.precision(), ties))) == 0;
  }
}
