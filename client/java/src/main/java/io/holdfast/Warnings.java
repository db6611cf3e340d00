package io.holdfast;

import io.grpc.Metadata;
import io.grpc.Status;
import io.holdfast.v1.CallWarning;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.NOPLogger;

/**
 * Logs a client's warnings once for each code and queue, or rejects them. Thread-safe. It remembers
 * 200 codes with 100 queues each, and says when it stops showing more.
 */
final class Warnings {
  private static final Logger LOG = LoggerFactory.getLogger(Client.class);
  private static final Metadata.Key<String> REJECT = Node.header("holdfast-reject-warnings");
  private static final Metadata.Key<String> ACCEPT = Node.header("holdfast-accept");
  private static final int CODES_MAX = 200;
  private static final int QUEUES_MAX = 100;

  private final WarningMode mode;
  private final Set<String> silenced;
  private final String rejectedByServer;
  private final String acceptedByServer;
  // The queues by code. One entry above QUEUES_MAX means that the limit has been reported.
  private final Map<String, Set<String>> shown = new HashMap<>();
  private boolean codesOverflowed;

  /** Silencing a code and accepting it have the same effect. */
  Warnings(WarningMode mode, Collection<String> silencedCodes, Collection<String> acceptedCodes) {
    this.mode = mode;
    silenced = Stream.concat(silencedCodes.stream(), acceptedCodes.stream())
        .map(code -> code.strip().toLowerCase(Locale.ROOT)).collect(Collectors.toSet());
    // Other text could make the header invalid.
    acceptedByServer =
        silenced.stream().filter(code -> code.matches("\\w+")).collect(Collectors.joining(","));
    rejectedByServer = Stream.of(WarningKind.values())
        .filter(kind -> kind.fromServer && rejects(kind))
        .map(kind -> kind.code).collect(Collectors.joining(","));
  }

  boolean isSilenced(WarningKind kind) {
    return silenced.contains(kind.code);
  }

  /** Adds the codes that the server must reject or let pass, and returns the same headers. */
  Metadata withCodes(Metadata headers) {
    if (!rejectedByServer.isEmpty()) {
      headers.put(REJECT, rejectedByServer);
    }
    if (!acceptedByServer.isEmpty()) {
      headers.put(ACCEPT, acceptedByServer);
    }
    return headers;
  }

  /** For a call that has not been sent. Throws WARNING_REJECTED, or logs the warning. */
  void rejectOrLog(WarningKind kind, String queue, String detail) {
    boolean isGuarded = kind.guard && !isSilenced(kind);
    if (isGuarded || rejects(kind)) {
      String wayOn =
          isGuarded ? " To go ahead anyway, give " + kind.code + " to the client's accept." : "";
      throw new HoldfastException(Status.Code.FAILED_PRECONDITION, "WARNING_REJECTED",
          line(kind.code, queue, detail + " " + kind.text + wayOn));
    }
    log(kind, queue, detail);
  }

  /** The detail has whole sentences. The queue may be "". */
  void log(WarningKind kind, String queue, String detail) {
    log(kind.code, queue, detail + " " + kind.text);
  }

  void log(List<CallWarning> received) {
    for (CallWarning warning : received) {
      log(warning.getCode(), warning.getQueue(), warning.getMessage());
    }
  }

  private void log(String code, String queue, String message) {
    String line = silenced.contains(code) ? null : remember(code, queue, message);
    if (line != null) {
      show(LOG, line);
    }
  }

  /** Logs a line, or writes it to standard error if the program has no SLF4J provider. */
  static void show(Logger log, String line) {
    if (log instanceof NOPLogger) {
      System.err.println("holdfast: warning: " + line);
    } else {
      log.warn(line);
    }
  }

  /** Returns the line to log, or null. */
  private synchronized String remember(String code, String queue, String message) {
    if (!shown.containsKey(code) && shown.size() >= CODES_MAX) {
      boolean first = !codesOverflowed;
      codesOverflowed = true;
      return first ? line(code, "", "Warnings with further codes are not shown.") : null;
    }
    Set<String> queues = shown.computeIfAbsent(code, unused -> new HashSet<>());
    if (queues.size() > QUEUES_MAX || !queues.add(queue)) {
      return null;
    }
    return queues.size() > QUEUES_MAX
        ? line(code, "", "Further warnings with this code are not shown.")
        : line(code, queue, message);
  }

  private boolean rejects(WarningKind kind) {
    return mode == WarningMode.ERROR && kind.rejectable && !isSilenced(kind);
  }

  private static String line(String code, String queue, String message) {
    String place = queue.isEmpty() ? "" : "queue " + queue + ": ";
    return (place + message + " [" + code + "]").replaceAll("\\p{Cntrl}+", " ");
  }
}
