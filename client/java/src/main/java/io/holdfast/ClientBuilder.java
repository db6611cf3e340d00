package io.holdfast;

import com.google.protobuf.ByteString;
import io.grpc.CallCredentials;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The settings of a {@link Client}. A wrong one causes an IllegalArgumentException. */
public final class ClientBuilder {
  private static final String LOCAL = "127.0.0.1:7400";
  // The other nodes of a cluster for development.
  private static final List<String> LOCAL_GUESSES = List.of("127.0.0.1:7401", "127.0.0.1:7402");
  // The cluster remembers a request id for 5 minutes. A later repeat would add a job twice.
  private static final long TIMEOUT_MAX_MS = 240_000;

  private final List<String> endpoints;
  private List<String> guesses = List.of();
  private Duration timeout = Duration.ofSeconds(15);
  private ChannelCredentials tls;
  private String serverName;
  private Supplier<String> token;
  private boolean followLeaders = true;
  private Codec codec;
  private Instrumentation instrumentation;
  private Environment environment = new Environment(System.getenv());
  private WarningMode warningMode;
  private List<String> silenced;
  private List<String> accepted;
  private BooleanSupplier inTransaction = () -> false;

  ClientBuilder(String endpoints) {
    ProtobufVersion.check();
    this.endpoints = Endpoints.parse(endpoints);
  }

  static ClientBuilder local() {
    return new ClientBuilder(LOCAL).guessing(LOCAL_GUESSES);
  }

  /** Adds nodes that the user has not named. Their absence is not reported. */
  ClientBuilder guessing(List<String> addresses) {
    guesses = addresses;
    return this;
  }

  /** Sets the variables that give the defaults for warnings. */
  void environment(Environment variables) {
    environment = variables;
  }

  /** Sets the name that the nodes' certificates must have. */
  void serverName(String host) {
    serverName = host;
  }

  /**
   * Sets how long a call may take with its retries: 1 ms to 4 minutes, by default 15 s.
   *
   * <p>An enqueue may first wait as long behind earlier ones.
   */
  public ClientBuilder timeout(Duration limit) {
    Checks.range(Checks.timeout(limit, "timeout").toMillis(), 1, TIMEOUT_MAX_MS, "timeout in ms");
    timeout = limit;
    return this;
  }

  /** Turns TLS on, and trusts the JVM's certificate authorities. */
  public ClientBuilder tls() {
    return tls(TlsChannelCredentials.create());
  }

  /** Turns TLS on, and trusts the authorities in a PEM file. */
  public ClientBuilder tls(Path ca) {
    return tls(credentials(Checks.present(ca, "ca"), null, null));
  }

  /** Turns TLS on with a client certificate. The files are PEM, and the key is in PKCS #8. */
  public ClientBuilder tls(Path ca, Path certificate, Path key) {
    return tls(credentials(Checks.present(ca, "ca"),
        Checks.present(certificate, "certificate"), Checks.present(key, "key")));
  }

  /** Turns TLS on with gRPC's credentials, for key stores and certificates that change. */
  public ClientBuilder tls(ChannelCredentials credentials) {
    Checks.present(credentials, "credentials");
    tls = credentials instanceof InsecureChannelCredentials ? null : credentials;
    return this;
  }

  /**
   * Sets the access token. Space around it is ignored, and null or "" means none. The client logs
   * a warning if it sends a token to another machine without TLS.
   */
  public ClientBuilder token(String text) {
    String clean = BearerToken.clean(text);
    token = clean.isEmpty() ? null : () -> clean;
    return this;
  }

  /** Gets the token for each attempt from a thread-safe function, which should cache it. */
  public ClientBuilder tokenSource(Supplier<String> source) {
    token = Checks.present(source, "tokenSource");
    return this;
  }

  /** Sets whether to call a queue's leader directly if the nodes name it. The default is true. */
  public ClientBuilder followLeaders(boolean follow) {
    followLeaders = follow;
    return this;
  }

  /** Sets how data and results are encoded. The default is {@link Codec#json()}. */
  public ClientBuilder codec(Codec chosen) {
    codec = Checks.present(chosen, "codec");
    return this;
  }

  /** Instruments the client and its workers, for example with {@link Tracing}. */
  public ClientBuilder instrument(Instrumentation chosen) {
    instrumentation = Checks.present(chosen, "instrumentation");
    return this;
  }

  /** Sets whether warnings are logged or rejected. The default is HOLDFAST_WARNINGS, or WARN. */
  public ClientBuilder warnings(WarningMode mode) {
    warningMode = Checks.present(mode, "warnings");
    return this;
  }

  /**
   * Sets the codes that are neither logged nor rejected, such as "job_without_group". Unknown codes
   * are accepted. The default is HOLDFAST_SILENCE_WARNINGS, which separates them with commas.
   */
  public ClientBuilder silenceWarnings(String... codes) {
    silenced = listOf(codes);
    return this;
  }

  /**
   * Sets the guards that must not reject a call, such as "delay_beyond_ttl". Unknown codes are
   * ignored. The default is HOLDFAST_ACCEPT, which separates them with commas.
   */
  public ClientBuilder accept(String... codes) {
    accepted = listOf(codes);
    return this;
  }

  private static List<String> listOf(String... codes) {
    return Stream.of(Checks.present(codes, "codes"))
        .map(code -> Checks.present(code, "a code")).toList();
  }

  /**
   * For frameworks: sets a function that returns whether the calling thread has an open database
   * transaction. An enqueue then gets the warning enqueue_outside_transaction.
   */
  public ClientBuilder transactionCheck(BooleanSupplier isOpen) {
    inTransaction = Checks.present(isOpen, "transactionCheck");
    return this;
  }

  /** Returns a client, which connects at its first call. */
  public Client build() {
    var warnings = new Warnings(warningMode == null ? environment.warnings() : warningMode,
        silenced == null ? environment.silencedWarnings() : silenced,
        accepted == null ? environment.acceptedGuards() : accepted);
    ChannelCredentials fixedTls = tls;
    String fixedName = serverName;
    CallCredentials bearer = token == null ? null : new BearerToken(token);
    var nodes =
        new Nodes(endpoints, guesses, address -> new Node(address, fixedTls, fixedName, bearer));
    // A token in plaintext goes only where the user has sent it.
    if (!followLeaders || token != null && tls == null) {
      nodes.routes.close();
    }
    Codec chosen = codec == null ? Codec.json() : codec;
    return new Client(new Calls(nodes, timeout, warnings), chosen, instrumentation, inTransaction);
  }

  /** Without a ca, it trusts the JVM's authorities. The certificate may be null, too. */
  static ChannelCredentials credentials(Path ca, Path certificate, Path key) {
    TlsChannelCredentials.Builder credentials = TlsChannelCredentials.newBuilder();
    try {
      if (ca != null) {
        credentials.trustManager(pem(ca, "CERTIFICATE"));
      }
      if (certificate != null) {
        credentials.keyManager(pem(certificate, "CERTIFICATE"), pem(key, "PRIVATE KEY"));
      }
      return credentials.build();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  private static InputStream pem(Path file, String label) {
    try {
      ByteString content = ByteString.copyFrom(Files.readAllBytes(file));
      String start = "-----BEGIN " + label + "-----";
      Checks.that(content.toStringUtf8().contains(start), file + " has no line " + start);
      return content.newInput();
    } catch (IOException error) {
      throw new IllegalArgumentException("could not read a file for TLS: " + error, error);
    }
  }
}
