package io.holdfast;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.BadRequest;
import com.google.rpc.ErrorInfo;
import com.google.rpc.RetryInfo;
import io.grpc.Status;
import io.holdfast.v1.ErrorReason;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Set;

/** A call that failed. The client has already retried what a retry can fix, until its timeout. */
public class HoldfastException extends RuntimeException {
  private static final long serialVersionUID = 1;
  private static final Set<Status.Code> LASTING =
      Set.of(
          Status.Code.INVALID_ARGUMENT,
          Status.Code.UNAUTHENTICATED,
          Status.Code.PERMISSION_DENIED,
          Status.Code.UNIMPLEMENTED);

  private final Status.Code code;
  private String reason;
  private boolean retryable;
  private boolean outcomeKnown = true;
  private Duration retryAfter = Duration.ZERO;
  private String field = "";
  private boolean bare;
  private boolean foreign;

  HoldfastException(Status.Code code, String reason, String message) {
    super(message);
    this.code = code;
    this.reason = reason;
  }

  /** Makes a copy with the current stack, and with a prefix before the message. */
  HoldfastException(String prefix, HoldfastException original) {
    super(prefix + original.text(), original.getCause());
    code = original.code;
    reason = original.reason;
    retryable = original.retryable;
    outcomeKnown = original.outcomeKnown;
    retryAfter = original.retryAfter;
    field = original.field;
    bare = original.bare;
    foreign = original.foreign;
  }

  /** Converts an error in a response, such as that of one job among several. */
  public static HoldfastException from(com.google.rpc.Status status) {
    Status.Code code = Status.fromCodeValue(status.getCode()).getCode();
    var error = new HoldfastException(code, "", status.getMessage());
    status.getDetailsList().forEach(error::read);
    if (error.reason.isEmpty()) {
      // It comes from a transport, perhaps after the server has done the work.
      error.bare = true;
      error.reason = "OUTCOME_UNKNOWN";
      error.retryable = !LASTING.contains(code) && code != Status.Code.RESOURCE_EXHAUSTED;
    } else {
      error.retryable = Reasons.NOT_NOW.contains(error.reason)
          || Reasons.UNSURE.contains(error.reason) || error.isQueueFull();
    }
    error.outcomeKnown =
        !Reasons.UNSURE.contains(error.reason) && !Reasons.UNSURE_FINAL.contains(error.reason);
    return error;
  }

  /** Drops the status's own code, so that nothing takes it for a decision of the server. */
  static HoldfastException foreign(String address, String response) {
    var error = new HoldfastException(Status.Code.UNAVAILABLE, "OUTCOME_UNKNOWN",
        address + " responded, but not as Holdfast (" + response
            + "). Check the address, and any proxy in front of it.");
    error.foreign = true;
    error.retryable = true;
    error.outcomeKnown = false;
    return error;
  }

  /** Returns the error with which a future has failed. */
  static HoldfastException of(Throwable thrown) {
    if (Futures.unwrap(thrown) instanceof HoldfastException error) {
      return error;
    }
    var error = new HoldfastException(Status.Code.INTERNAL, "INTERNAL_ERROR", thrown.toString());
    error.initCause(thrown);
    return error.withOutcomeKnown(false);
  }

  static HoldfastException cancelled(String why) {
    return new HoldfastException(Status.Code.CANCELLED, "CALL_CANCELLED", why);
  }

  static HoldfastException unavailable(String why) {
    var error = new HoldfastException(Status.Code.UNAVAILABLE, "NODE_UNAVAILABLE", why);
    error.retryable = true;
    return error;
  }

  /** Has the reason and the field with which a server rejects a body that fits its message. */
  static HoldfastException bodyTooLarge(int bytes, String why) {
    var error = new HoldfastException(Status.Code.INVALID_ARGUMENT, "INVALID_FIELD",
        "jobs[0].body: has " + bytes + " bytes, which is too large: " + why);
    error.field = "jobs[0].body";
    return error;
  }

  /** For jars that do not fit together. No retry can help. */
  static HoldfastException clash(Error cause) {
    var error = new HoldfastException(Status.Code.INTERNAL, "INTERNAL_ERROR",
        "gRPC failed with " + cause + ": " + GrpcTransport.advice());
    error.initCause(cause);
    return error.withOutcomeKnown(false);
  }

  static HoldfastException closed() {
    return cancelled("the client is closed");
  }

  private void read(Any detail) {
    try {
      if (detail.is(ErrorInfo.class)) {
        ErrorInfo info = detail.unpack(ErrorInfo.class);
        reason = info.getDomain().equals("holdfast") ? info.getReason() : reason;
      } else if (detail.is(RetryInfo.class)) {
        retryAfter = Times.fromProto(detail.unpack(RetryInfo.class).getRetryDelay());
      } else if (detail.is(BadRequest.class)) {
        var violations = detail.unpack(BadRequest.class).getFieldViolationsList();
        field = violations.isEmpty() ? field : violations.get(0).getField();
      }
    } catch (InvalidProtocolBufferException malformed) {
      addSuppressed(malformed);
    }
  }

  /** Returns a name in docs/errors-and-limits.md, or one in docs/reference/connections.md. */
  public String reason() {
    return reason;
  }

  /** Returns whether the server gave this reason. */
  public boolean is(ErrorReason expected) {
    return reason.equals(expected.name());
  }

  /** Returns whether the queue, or the outbox for it, has no room until workers make some. */
  public boolean isQueueFull() {
    return Reasons.QUEUE_FULL.contains(reason);
  }

  /** Returns the gRPC status code. */
  public Status.Code code() {
    return code;
  }

  /** Returns whether the same call may succeed later. */
  public boolean retryable() {
    return retryable;
  }

  /** Returns false if the call may have been executed in spite of this error. */
  public boolean outcomeKnown() {
    return outcomeKnown;
  }

  /** Returns how long to wait before a retry, or zero if the server does not say. */
  public Duration retryAfter() {
    return retryAfter;
  }

  /** Returns the path of the refused field for INVALID_FIELD, and otherwise "". */
  public String field() {
    return field;
  }

  @Override
  public String getMessage() {
    return text() + " (" + reason + ")";
  }

  HoldfastException withOutcomeKnown(boolean known) {
    var copy = new HoldfastException("", this);
    copy.outcomeKnown = known;
    return copy;
  }

  /** Turns the error of a preceding call into that of a request which was never sent. */
  HoldfastException beforeSending() {
    HoldfastException copy = withOutcomeKnown(true);
    copy.reason = retryable && !outcomeKnown ? "NODE_UNAVAILABLE" : reason;
    return copy;
  }

  /** Returns whether the status lacks Holdfast's ErrorInfo. */
  boolean isBare() {
    return bare;
  }

  boolean isForeign() {
    return foreign;
  }

  /** Returns whether a call has run out of time without a definite response from Holdfast. */
  boolean isUndecided() {
    return retryable && !outcomeKnown;
  }

  boolean isLasting() {
    return !retryable && (LASTING.contains(code) || getCause() instanceof LinkageError);
  }

  /** Returns whether this is a limit at which a Complete waits. */
  boolean isLimit() {
    return is(ErrorReason.OUTBOX_FULL) || is(ErrorReason.DISK_FULL)
        || is(ErrorReason.IDENTITY_LIMIT);
  }

  /** Returns whether the server has rejected steps or children, and has buried their job. */
  boolean hasBuriedJob() {
    return is(ErrorReason.TOO_MANY_STEPS) || is(ErrorReason.CHILD_WOULD_DEADLOCK);
  }

  boolean isLeaseEnd() {
    return is(ErrorReason.LEASE_INVALID) || is(ErrorReason.JOB_NOT_FOUND);
  }

  /** Returns whether the server, or gRPC for it, has rejected a whole message for its size. */
  boolean isAboutMessageSize() {
    return field.equals("request")
        || code == Status.Code.RESOURCE_EXHAUSTED && is(ErrorReason.OUTCOME_UNKNOWN) && !retryable;
  }

  boolean isUnreachable() {
    return isConnectFailure(getCause());
  }

  /** Returns whether a node has explained why it cannot serve, as with a stopped shard. */
  boolean isNodesRefusal() {
    return retryable && outcomeKnown && !bare && !isUnreachable();
  }

  static boolean isConnectFailure(Throwable cause) {
    return cause instanceof ConnectException || cause instanceof UnknownHostException;
  }

  /** Returns the message without the reason. */
  String text() {
    return super.getMessage();
  }
}
