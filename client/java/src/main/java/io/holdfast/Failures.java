package io.holdfast;

import com.google.protobuf.ByteString;
import io.holdfast.v1.FailureReport;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Describes exceptions within the server's limits, even if their own methods throw. */
final class Failures {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final int MESSAGE_MAX = ServerLimits.FAILURE_MESSAGE_BYTES_MAX;
  private static final int STACK_MAX = ServerLimits.FAILURE_STACK_BYTES_MAX;
  private static final int CAUSES_MAX = 8;

  private Failures() {}

  static FailureReport report(Throwable error) {
    var stack = new StackText();
    try {
      error.printStackTrace(new PrintWriter(stack));
    } catch (RuntimeException | Error unprintable) {
      stack.text.append("the rest of the stack could not be printed");
    }
    return FailureReport.newBuilder()
        .setType(error.getClass().getName())
        .setMessage(message(error))
        .setStackBytes(ByteString.copyFromUtf8(stack.text.toString()))
        .build();
  }

  /** Returns the exception's message, followed by those of its causes. */
  static String message(Throwable error) {
    try {
      var text = new StringBuilder(cut(error.getMessage()));
      Throwable cause = error.getCause();
      for (int depth = 0; cause != null && depth < CAUSES_MAX; depth++) {
        if (text.indexOf(cut(cause.getMessage())) < 0) {
          text.append("; caused by ").append(cut(cause.toString()));
        }
        cause = cause.getCause();
      }
      return cut(text.toString());
    } catch (RuntimeException | Error unprintable) {
      return "the error could not be printed";
    }
  }

  /** Returns an exception and its causes, as far as they can be read. */
  static List<Throwable> chain(Throwable error, int most) {
    try {
      return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(most).toList();
    } catch (RuntimeException unreadable) {
      return List.of(error);
    }
  }

  static void log(Object subject, Throwable error) {
    String message = message(error);
    // The logger would print a huge message in full.
    boolean withStack = message.length() < MESSAGE_MAX && !(error instanceof Verdict);
    try {
      LOG.warn(subject + " failed: " + message, withStack ? error : null);
    } catch (RuntimeException | Error unprintable) {
      LOG.warn("{} failed with a {}", subject, error.getClass().getName());
    }
  }

  static void logKept(Object subject, Throwable error) {
    LOG.warn("{} is kept for later, because the server needs an upgrade: {}",
        subject, message(error));
  }

  /** Returns the start of a text as valid Unicode, and "" for null. */
  static String cut(String text) {
    String start = text == null ? "" : text.substring(0, Math.min(text.length(), MESSAGE_MAX));
    return ByteString.copyFromUtf8(start).toStringUtf8();
  }

  /** Cuts each line, so that a long message leaves room for the frames. */
  private static final class StackText extends Writer {
    final StringBuilder text = new StringBuilder();

    @Override
    public void write(String line, int offset, int length) {
      int room = Math.min(MESSAGE_MAX, STACK_MAX - text.length());
      text.append(line, offset, offset + Math.min(length, room));
    }

    @Override
    public void write(char[] line, int offset, int length) {
      write(new String(line, offset, length), 0, length);
    }

    @Override
    public void flush() {}

    @Override
    public void close() {}
  }
}
