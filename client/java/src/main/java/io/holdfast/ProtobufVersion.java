package io.holdfast;

import com.google.protobuf.MapFieldReflectionAccessor;

/** Rejects an old protobuf before a generated class fails to load with it. */
final class ProtobufVersion {
  private ProtobufVersion() {}

  static void check() {
    try {
      MapFieldReflectionAccessor.class.getName(); // It came with 3.25, and our messages use it.
    } catch (NoClassDefFoundError missing) {
      throw new IllegalStateException("Holdfast needs protobuf-java 3.25.1 or later, but the class "
          + "path has an older one; import io.grpc:grpc-bom 1.63.0 or later, and raise any version "
          + "of com.google.protobuf:protobuf-java that your build sets");
    }
  }
}
