package io.holdfast;

import io.holdfast.v1.JobProgress;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The end of what a handler has passed to {@link Job#log}. Immutable. */
final class LogTail {
  static final LogTail UNUSED = new LogTail(new byte[0], false);
  private static final int BYTES_MAX = 4096;
  private static final int PROGRESS_BYTES_MAX = 200;

  private final byte[] lines; // Valid UTF-8.
  private final boolean dropped;

  private LogTail(byte[] lines, boolean dropped) {
    this.lines = lines;
    this.dropped = dropped;
  }

  LogTail plus(String line) {
    // A char takes at least a byte. One more shows that text is dropped, and may be half a pair.
    String end = line.substring(Math.max(line.length() - BYTES_MAX - 1, 0));
    byte[] added = utf8(this == UNUSED ? end : "\n" + end);
    byte[] all = Arrays.copyOf(lines, lines.length + added.length);
    System.arraycopy(added, 0, all, lines.length, added.length);
    int begin = Math.max(all.length - BYTES_MAX, 0);
    while (isInsideCharacter(all, begin)) {
      begin++;
    }
    return new LogTail(Arrays.copyOfRange(all, begin, all.length), dropped || begin > 0);
  }

  /** Returns the lines, after a mark if their start was dropped. */
  String text() {
    return (dropped ? "...\n" : "") + new String(lines, StandardCharsets.UTF_8);
  }

  /** Returns a FailureReport's stack with the progress and the lines, within the server's limit. */
  String appendTo(String stack, JobProgress progress) {
    if (this == UNUSED) {
      return stack;
    }
    String percent = progress.hasFraction() ? Math.round(progress.getFraction() * 100) + "%" : "";
    String status = join(" ", percent, start(progress.getText(), PROGRESS_BYTES_MAX));
    String log = text();
    String tail = join("\n",
        status.isEmpty() ? "" : "Last progress: " + status, log.isEmpty() ? "" : "Log:\n" + log);
    int room = ServerLimits.FAILURE_STACK_BYTES_MAX - utf8("\n\n" + tail).length;
    return join("\n\n", start(stack, room).stripTrailing(), tail);
  }

  private static String join(String separator, String... parts) {
    return Stream.of(parts).filter(part -> !part.isEmpty()).collect(Collectors.joining(separator));
  }

  private static String start(String text, int bytesMax) {
    byte[] bytes = utf8(text);
    int end = Math.min(bytes.length, bytesMax);
    while (isInsideCharacter(bytes, end)) {
      end--;
    }
    return new String(bytes, 0, end, StandardCharsets.UTF_8);
  }

  private static boolean isInsideCharacter(byte[] bytes, int offset) {
    return offset < bytes.length && (bytes[offset] & 0xc0) == 0x80;
  }

  /** Replaces a lone surrogate with "?". */
  private static byte[] utf8(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
