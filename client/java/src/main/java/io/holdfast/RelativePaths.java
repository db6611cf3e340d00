package io.holdfast;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.ext.NioPathDeserializer;
import com.fasterxml.jackson.databind.ext.NioPathSerializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializerBase;
import java.io.File;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.util.regex.Pattern;

/** Keeps a Path or a File relative. Jackson would resolve it in the producer's directory. */
final class RelativePaths {
  private static final Pattern URI_SCHEME = Pattern.compile("[A-Za-z][\\w+.:-]*:/");

  private RelativePaths() {}

  static void addTo(SimpleModule module) {
    module.addSerializer(File.class, new FileText());
    module.addSerializer(Path.class, new Writer());
    module.addDeserializer(Path.class, new Reader());
  }

  private static final class FileText extends ToStringSerializerBase {
    private static final long serialVersionUID = 1;

    FileText() {
      super(File.class);
    }

    @Override
    public String valueToString(Object file) {
      String text = ((File) file).getPath();
      // Jackson's reader trims the text, and takes an empty one for null.
      return text.isEmpty() || text.charAt(0) <= ' ' ? "./" + text : text;
    }
  }

  private static final class Writer extends NioPathSerializer {
    private static final long serialVersionUID = 1;

    @Override
    public void serialize(Path path, JsonGenerator output, SerializerProvider provider)
        throws IOException {
      if (path.isAbsolute() || path.getFileSystem() != FileSystems.getDefault()) {
        super.serialize(path, output, provider);
      } else {
        output.writeString(path.toString().replace(File.separatorChar, '/'));
      }
    }
  }

  /** Jackson takes any text with a colon for a URI. */
  private static final class Reader extends NioPathDeserializer {
    private static final long serialVersionUID = 1;

    @Override
    public Path deserialize(JsonParser input, DeserializationContext context) throws IOException {
      return input.hasToken(JsonToken.VALUE_STRING)
          && !URI_SCHEME.matcher(input.getText()).lookingAt()
          ? Path.of(input.getText()) : super.deserialize(input, context);
    }
  }
}
