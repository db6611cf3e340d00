package io.holdfast;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.holdfast.v1.CallWarning;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** Finds the warnings in the response of any unary call. Thread-safe. */
final class ResponseWarnings {
  // One entry for each type of response.
  private static final Map<Descriptor, Optional<FieldDescriptor>> FIELDS =
      new ConcurrentHashMap<>();

  private ResponseWarnings() {}

  @SuppressWarnings("unchecked") // fieldOf checks the type.
  static List<CallWarning> of(Object response) {
    if (response instanceof Message message) {
      var field = FIELDS.computeIfAbsent(message.getDescriptorForType(), ResponseWarnings::fieldOf);
      if (field.isPresent()) {
        return (List<CallWarning>) message.getField(field.get());
      }
    }
    return List.of();
  }

  /** Removes the warnings from a value that users compare or send back, such as a queue. */
  @SuppressWarnings("unchecked") // The copy has the same class.
  static <R> R forCaller(R response) {
    var message = (Message) response;
    return message.getDescriptorForType().getName().endsWith("Response")
        ? response : (R) Requests.with(message, "warnings", List.of());
  }

  /** The cluster's status has texts under the same name. */
  private static Optional<FieldDescriptor> fieldOf(Descriptor type) {
    return Optional.ofNullable(type.findFieldByName("warnings"))
        .filter(field -> field.getType() == FieldDescriptor.Type.MESSAGE
            && field.getMessageType() == CallWarning.getDescriptor());
  }
}
