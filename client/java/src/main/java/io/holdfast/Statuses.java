package io.holdfast;

import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.protobuf.StatusProto;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Decides who has ended a call: Holdfast, the client's own gRPC, or something foreign, such as a
 * proxy. A foreign status is temporary whatever its code, and its outcome is unknown.
 */
final class Statuses {
  private static final Metadata.Key<String> CONTENT_TYPE = Node.header("content-type");
  private static final Pattern HTTP_STATUS = Pattern.compile("HTTP status code (\\d{3})");
  private static final Pattern BROKEN_STREAM = Pattern.compile(
      "RST_STREAM|missing GRPC status|Received unexpected EOS|gRPC frame header malformed");
  private static final int FOREIGN_TEXT_MAX = 100;

  /** How the statuses without an ErrorInfo begin, in the server's rpc/ and server/net/http2/. */
  private static final List<String> OF_TRANSPORT = List.of(
      "A message cannot be decompressed.",
      "A message's compression flag ",
      "Deadline Exceeded",
      "The call ended ",
      "The grpc-encoding must be ",
      "The grpc-timeout is malformed.",
      "The metadata has ",
      "The node ended the call ",
      "The node is about to stop.",
      "The node is overloaded.",
      "The request is malformed, ",
      "The rest of a message did not arrive ",
      "This method requires a node certificate ",
      "This node has no such ",
      "This port serves gRPC, ",
      "Too many connections.");

  /** From our gRPC, or from a node. */
  private static final Pattern TOO_LARGE = Pattern.compile("(?i)(server: |decompressed )?"
      + "(gRPC message exceeds maximum size|received message larger than max"
      + "|received (initial )?metadata size exceeds)");

  private Statuses() {}

  static HoldfastException classify(String address, Status status, Metadata trailers) {
    Throwable cause = status.getCause();
    if (cause instanceof LinkageError clash && GrpcTransport.isMixed()) {
      return HoldfastException.clash(clash);
    }
    String text = Objects.toString(status.getDescription(), "")
        + (cause == null ? "" : ": " + cause.getMessage());
    HoldfastException error = parse(status.withDescription(text), trailers);
    if (HoldfastException.isConnectFailure(cause)) {
      error = HoldfastException.unavailable(text); // Nothing was sent.
    } else if (error.isBare() && OF_TRANSPORT.stream().noneMatch(text::startsWith)
        && !TOO_LARGE.matcher(text).lookingAt()) {
      // Only a response has a content type, and a lost connection has a temporary code.
      boolean received = trailers.containsKey(CONTENT_TYPE) || !error.retryable();
      String response = describe(status.getCode(), text, received);
      error = response.isEmpty() ? error : HoldfastException.foreign(address, response);
    }
    error.initCause(cause);
    return error;
  }

  private static HoldfastException parse(Status status, Metadata trailers) {
    try {
      return HoldfastException.from(StatusProto.fromStatusAndTrailers(status, trailers));
    } catch (IllegalArgumentException malformedTrailers) {
      return HoldfastException.from(StatusProto.fromStatusAndTrailers(status, null));
    }
  }

  /** Returns a few printable words for a foreign response, or "" if nothing has responded. */
  private static String describe(Status.Code code, String text, boolean received) {
    Matcher http = HTTP_STATUS.matcher(text);
    String start =
        text.substring(0, Math.min(text.length(), FOREIGN_TEXT_MAX)).replaceAll("[^ -~]+", " ");
    if (http.lookingAt()) {
      return "HTTP " + http.group(1);
    } else if (text.contains("First received frame was not SETTINGS")) {
      return "not HTTP/2";
    } else if (BROKEN_STREAM.matcher(text).lookingAt()) {
      return start;
    }
    return received ? "gRPC status " + code + (start.isEmpty() ? "" : ": " + start) : "";
  }
}
