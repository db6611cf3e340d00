package io.holdfast;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.stream.Stream;

/** The clock of a temporary node. server/daemon/test_clock_input.h has the protocol. */
final class TestClock {
  static final String FLAG = "--test-clock";

  private final Writer commands;
  private final BufferedReader responses;

  TestClock(Process server) {
    commands = server.outputWriter(StandardCharsets.UTF_8);
    responses = server.inputReader(StandardCharsets.UTF_8);
  }

  /** Returns the numbers of the response. The first one is the time in microseconds. */
  synchronized long[] send(String command) {
    String line;
    try {
      commands.write(command + "\n");
      commands.flush();
      line = responses.readLine();
    } catch (IOException stopped) {
      line = null;
    }
    String[] parts = (line == null ? "error the node has stopped" : line).split(" ", 2);
    if (!parts[0].equals("ok")) {
      throw new IllegalStateException("the test clock failed: " + parts[parts.length - 1]);
    }
    return Stream.of(parts[1].split(" ")).mapToLong(Long::parseLong).toArray();
  }

  DrainResult drain(Worker worker, DrainOptions options) {
    var step = new StringBuilder(options.advances ? "step skip" : "step keep");
    for (String queue : worker.bindings.keySet()) {
      Checks.that(FollowUps.QUEUE.matcher(queue).matches(), "not a queue name: " + queue);
      step.append(' ').append(queue);
    }
    Deadline deadline = Deadline.after(options.timeout);
    String why = null;
    long[] response;
    boolean drained = false;
    try {
      worker.collectWithoutWaits();
      var closed = worker.start().closed();
      do {
        response = send(step.toString());
        if (response[1] == 0) {
          break;
        } else if (resultOf(worker, response).failed() > options.maxFailures) {
          why = "more than " + options.maxFailures + " attempts have failed";
        } else if (deadline.passed()) {
          why = "they still have work after " + options.timeout;
          why += worker.status().running() > 0 ? ", and a handler is still running" : "";
        }
      } while (why == null && !closed.isDone());
      drained = why == null;
    } finally {
      if (!drained) {
        worker.hurry();
      }
      worker.close();
    }
    Futures.await(worker.closed());
    if (why != null) {
      throw new DrainException(why, resultOf(worker, response));
    }
    return resultOf(worker, response);
  }

  private static DrainResult resultOf(Worker worker, long[] response) {
    Map<Ending, Long> ended = worker.status().ended();
    long failed = ended.getOrDefault(Ending.FAILED, 0L) + ended.getOrDefault(Ending.BURIED, 0L);
    return new DrainResult(ended.getOrDefault(Ending.DONE, 0L), failed, response[3], response[2]);
  }
}
