package io.holdfast;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** For tests: a real, empty node on a free loopback port. Closing it deletes its data. */
public final class TemporaryNode implements AutoCloseable {
  private static final Pattern ADDRESS = Pattern.compile("serves gRPC on (\\S+:\\d+): ");
  private static final Duration START_TIMEOUT = Duration.ofMinutes(1);
  // Its input ends when the JVM does, so even a test run that is killed leaves nothing behind.
  private static final String GUARD =
      "trap '' INT HUP TERM; read line || { kill -9 \"$1\"; sleep 1; }; rm -rf \"$2\"";
  private static final String HOW_TO_GET_SERVER =
      "set HOLDFAST_BIN, or put holdfast on the PATH. It comes in the release's archive and Debian"
          + " package, and in holdfast-server for pip and npm. The server needs Linux: on macOS run"
          + " its container, and on Windows use WSL. See docs/install.md";

  private final List<Client> clients = new CopyOnWriteArrayList<>();
  private final Process server;
  private final Process guard;
  private String endpoint;
  private TestClock clock;

  private TemporaryNode(Process server, Path folder) throws IOException {
    this.server = server;
    String pid = Long.toString(server.pid());
    try {
      guard = new ProcessBuilder("/bin/sh", "-c", GUARD, "guard", pid, folder.toString()).start();
    } catch (IOException error) {
      server.destroyForcibly();
      throw error;
    }
  }

  /** Starts the program that HOLDFAST_BIN names, or else holdfast from the PATH. */
  public static TemporaryNode start(String... flags) throws IOException {
    String named = System.getenv().getOrDefault("HOLDFAST_BIN", "").strip();
    return start(Path.of(named.isEmpty() ? "holdfast" : named), flags);
  }

  /**
   * Starts a node with further flags for {@code holdfast serve}, and waits until it listens.
   *
   * @throws IOException if it does not within a minute. The message has the end of its log
   */
  public static TemporaryNode start(Path program, String... flags) throws IOException {
    Path folder = Files.createTempDirectory("holdfast-node-");
    Path log = folder.resolve("log");
    var builder = new ProcessBuilder(command(program, folder, flags));
    // The developer's settings for other nodes must not reach this one.
    builder.environment().keySet().removeIf(name -> name.startsWith("HOLDFAST_"));
    boolean hasClock = List.of(flags).contains(TestClock.FLAG);
    if (hasClock) {
      builder.redirectError(log.toFile());
    } else {
      builder.redirectErrorStream(true).redirectOutput(log.toFile());
    }
    Process server;
    try {
      server = builder.start();
    } catch (IOException error) {
      Files.deleteIfExists(log);
      Files.delete(folder);
      throw new IOException("could not run " + program + "; " + HOW_TO_GET_SERVER, error);
    }
    var node = new TemporaryNode(server, folder);
    try {
      node.endpoint = node.awaitAddress(log);
      node.clock = hasClock ? new TestClock(server) : null;
      return node;
    } catch (IOException | RuntimeException error) {
      node.close();
      throw error;
    }
  }

  /** Starts a node whose time the test can advance, as {@link #start(String...)} does. */
  public static TemporaryNode startWithClock(String... flags) throws IOException {
    return start(Stream.concat(Stream.of(TestClock.FLAG), Stream.of(flags)).toArray(String[]::new));
  }

  /** Returns the node's HOST:PORT. */
  public String endpoint() {
    return endpoint;
  }

  /** Returns a new client, which is closed with the node. */
  public Client client() {
    Client client = Client.builder(endpoint).build();
    clients.add(client);
    return client;
  }

  /** Returns the node's time, which is ahead of the real one by all that was skipped. */
  public Instant now() {
    return Instant.EPOCH.plus(clock().send("advance 0")[0], ChronoUnit.MICROS);
  }

  /**
   * Moves the node's clock forward, and returns once all that became due is applied. A running job
   * loses its lease if that ends on the way.
   */
  public void advance(Duration span) {
    clock().send("advance " + TimeUnit.MICROSECONDS.convert(Checks.span(span, "span")));
  }

  /** Drains with the default options. */
  public DrainResult drain(Worker worker) {
    return drain(worker, new DrainOptions());
  }

  /**
   * Starts a new worker, runs it until its queues have no work left, and then closes it. Whenever
   * their jobs only wait for time to pass, it advances the clock. A handler for many jobs gets
   * those that are ready, without its maxWait.
   *
   * @throws DrainException at the timeout or the limit of failures
   */
  public DrainResult drain(Worker worker, DrainOptions options) {
    return clock().drain(Checks.present(worker, "worker"), Checks.present(options, "options"));
  }

  @Override
  public synchronized void close() {
    clients.forEach(Client::close);
    server.destroyForcibly().onExit().join();
    try (var input = new PrintStream(guard.getOutputStream())) {
      input.println("the server has ended");
    }
    guard.onExit().join();
  }

  TestClock clock() {
    if (clock == null) {
      throw new IllegalStateException("the node has no test clock: use startWithClock");
    }
    return clock;
  }

  private static List<String> command(Path program, Path folder, String... flags) {
    var defaults = new HashMap<>(Map.of(
        "--listen", "127.0.0.1:0",
        "--listen-beanstalk", "none",
        "--listen-http", "none",
        "--data-dir", folder.resolve("data").toString()));
    Stream.of(flags).forEach(flag -> defaults.remove(flag.split("=", 2)[0]));
    var command = new ArrayList<>(List.of(program.toString(), "serve"));
    defaults.forEach((flag, value) -> command.add(flag + "=" + value));
    command.addAll(List.of(flags));
    return command;
  }

  private String awaitAddress(Path log) throws IOException {
    Deadline deadline = Deadline.after(START_TIMEOUT);
    while (true) {
      boolean hopeless = !server.isAlive() || deadline.passed();
      String text = new String(Files.readAllBytes(log), StandardCharsets.UTF_8);
      Matcher found = ADDRESS.matcher(text);
      if (hopeless) {
        throw new IOException("the temporary node did not start; it printed:\n"
            + text.substring(Math.max(text.length() - 2000, 0)));
      } else if (found.find()) {
        return found.group(1);
      }
      Futures.await(Futures.pause(Duration.ofMillis(20)));
    }
  }
}
