package io.holdfast;

import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import java.io.IOException;

/** Rejects a number that is too large for its float or double. Jackson would read infinity. */
final class FloatRange extends JsonParserDelegate {
  FloatRange(JsonParser parser) {
    super(parser);
  }

  @Override
  public float getFloatValue() throws IOException {
    return (float) check(super.getFloatValue(), "float");
  }

  @Override
  public double getDoubleValue() throws IOException {
    return check(super.getDoubleValue(), "double");
  }

  private double check(double value, String type) throws IOException {
    // A mapper may allow the words Infinity and INF.
    if (Double.isInfinite(value) && !getText().contains("I")) {
      throw new JsonParseException(this, getText() + " is out of the range of a " + type);
    }
    return value;
  }
}
