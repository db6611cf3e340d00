package io.holdfast;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Warns if a worker runs other programs, and systemd would signal them when it stops the service.
 * A program cannot be attributed to a job, so this watches the whole process. Bound to the loop.
 */
final class ProgramWatch {
  private static final String SERVICE = "(?m)^(?:0:|\\d+:name=systemd):(.*)/(.+\\.service)$";
  private static final int SYSTEMCTL_SECONDS = 2;
  private static final int CMINFLT = 8; // Counted from the field after the program's name.

  private final Warnings warnings;
  private final CountDownLatch stopped = new CountDownLatch(1);
  private CompletableFuture<Void> watching = CompletableFuture.completedFuture(null);

  ProgramWatch(Warnings warnings) {
    this.warnings = warnings;
  }

  /** In a systemd service, it looks once a second, on another thread. */
  void start(BooleanSupplier isBusy) {
    if (System.getenv("INVOCATION_ID") == null) {
      return;
    }
    Matcher service = Pattern.compile(SERVICE).matcher(read("cgroup"));
    if (service.find()) {
      String ended = endedChildren();
      Set<String> running = runningChildren();
      BooleanSupplier hasPrograms = () -> !endedChildren().equals(ended)
          || isBusy.getAsBoolean() && !runningChildren().equals(running);
      watching = CompletableFuture.runAsync(
          () -> watch(hasPrograms, service.group(1), service.group(2)), Futures.CALLBACKS);
    }
  }

  /** Looks a last time, and may wait for systemctl. */
  void close() {
    stopped.countDown();
    watching.orTimeout(2 * SYSTEMCTL_SECONDS, SECONDS).exceptionally(error -> null).join();
  }

  private void watch(BooleanSupplier hasPrograms, String parents, String unit) {
    try {
      boolean isLast = false;
      boolean found = false;
      while (!isLast && !found) {
        isLast = stopped.await(1, SECONDS);
        found = hasPrograms.getAsBoolean();
      }
      if (found && !sparesPrograms(parents.contains("/user@") ? "--user" : "--system", unit)) {
        warnings.log(WarningKind.STOP_SIGNALS_PROGRAMS, "", "The service is " + unit + ".");
      }
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
  }

  private static boolean sparesPrograms(String manager, String unit) throws InterruptedException {
    try {
      Process show = new ProcessBuilder(
          "systemctl", manager, "show", "--property=KillMode", "--", unit).start();
      try {
        String mode = show.waitFor(SYSTEMCTL_SECONDS, SECONDS)
            ? new String(show.getInputStream().readAllBytes(), ISO_8859_1) : "";
        return mode.startsWith("KillMode=") && !mode.contains("control-group");
      } finally {
        show.destroyForcibly();
      }
    } catch (IOException error) {
      return false;
    }
  }

  /** Returns a value that changes whenever the process has waited for a child. */
  private static String endedChildren() {
    String stat = read("stat");
    String[] fields = stat.substring(stat.lastIndexOf(')') + 1).trim().split(" ");
    return fields.length > CMINFLT ? fields[CMINFLT] : "";
  }

  /** ProcessHandle.children would read a file for each process of the machine. */
  private static Set<String> runningChildren() {
    return Stream.ofNullable(new File("/proc/self/task").list()).flatMap(Stream::of)
        .flatMap(thread -> Stream.of(read("task/" + thread + "/children").split(" ")))
        .filter(pid -> !pid.isEmpty()).collect(Collectors.toSet());
  }

  private static String read(String name) {
    try (var file = new FileInputStream("/proc/self/" + name)) {
      return new String(file.readAllBytes(), ISO_8859_1);
    } catch (IOException error) {
      return "";
    }
  }
}
