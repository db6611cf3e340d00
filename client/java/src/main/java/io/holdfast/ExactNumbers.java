package io.holdfast;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.NumberOutput;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import java.io.IOException;
import java.math.BigDecimal;

/**
 * Reads a fraction whose Java type is open, such as a value of a map, without rounding it. It is a
 * Double if that prints as the same number, and otherwise a BigDecimal.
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
    var exact = new BigDecimal(text);
    double rounded = Double.parseDouble(text);
    // Java 17 prints some doubles with more digits than the shortest form of other languages.
    return Double.isInfinite(rounded)
        || exact.compareTo(new BigDecimal(NumberOutput.toString(rounded, true))) != 0
            && exact.compareTo(BigDecimal.valueOf(rounded)) != 0;
  }
}
