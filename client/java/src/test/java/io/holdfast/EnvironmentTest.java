package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Attributes;
import io.grpc.CallCredentials;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.SecurityLevel;
import io.grpc.Status;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** TLS and tokens. fromEnvironment ignored HOLDFAST_USE_TLS, and sent the token in plain text. */
class EnvironmentTest extends WithNode {
  private static final int TLS_HANDSHAKE = 22;

  @TempDir
  Path folder;

  @Test
  void settingThatAsksForTlsStartsHandshake() throws IOException {
    assertEquals(TLS_HANDSHAKE, firstByteWith("USE_TLS", " True\n"));
    assertEquals(TLS_HANDSHAKE, firstByteWith("SERVER_NAME", "queue.example"));
    assertEquals('P', firstByteWith("USE_TLS", "off"));
  }

  @Test
  void wrongSettingIsRejectedByName() throws IOException {
    String empty = Files.writeString(folder.resolve("empty"), "\n").toString();
    for (List<String> wrong : List.of(List.of("USE_TLS", "required"), List.of("CERT", empty),
        List.of("KEY", empty), List.of("SERVER_NAME", "a b"), List.of("TOKEN_FILE", empty),
        List.of("TOKEN_FILE", empty + ".missing"), List.of("TOKEN_FILE", "hf_secret"))) {
      String message = assertThrows(
          IllegalArgumentException.class, () -> builder(wrong.get(0), wrong.get(1))).getMessage();
      assertTrue(message.contains("HOLDFAST_" + wrong.get(0)), message);
      assertFalse(message.contains("hf_secret"), message);
    }
    assertThrows(IllegalArgumentException.class, () -> builder("ENDPOINT", "https://a:1"));
  }

  @Test
  void certificatesAndServerNameApply() throws Exception {
    String program = System.getenv().getOrDefault("HOLDFAST_BIN", "holdfast");
    var create = List.of(program, "cert", "create", "--dir", "" + folder, "--node=1", "--client=a");
    assertEquals(0, new ProcessBuilder(create).start().waitFor());
    try (var secure = TemporaryNode.start("--tls-dir", "" + folder, "--tls-client-auth=required");
        var right = certified(secure, "localhost").timeout(PATIENCE).build();
        var wrong = certified(secure, "other.example").timeout(Duration.ofSeconds(1)).build()) {
      right.enqueue(queue, 1);
      assertThrows(HoldfastException.class, () -> wrong.enqueue(queue, 2));
      assertEquals(1, right.getQueue(queue).getCounts().getReady());
    }
  }

  @Test
  void tokenFileComesFirstAndLoopbackNeedsNoWarning() throws Exception {
    try (var guarded = TemporaryNode.start(); var log = new Log()) {
      String token = RefusalsTest.manageToken(guarded, "", "create", "admin");
      Path file = Files.writeString(folder.resolve("token"), "\ufeff" + token + "\r\n");
      try (Client client = builder(
          "ENDPOINT", guarded.endpoint(), "TOKEN", "wrong", "TOKEN_FILE", "" + file).build()) {
        assertFalse(client.enqueue(queue, 1).duplicate());
      }
      assertEquals(List.of(), log.with("without TLS"));
    }
  }

  @Test
  void jwtFileIsReadAgain() throws IOException {
    Path file = Files.writeString(folder.resolve("token"), "eyJfirst");
    var tokens = Environment.tokensIn(file);
    Files.writeString(file, "eyJsecond");
    assertEquals("eyJsecond", tokens.get());
    Files.delete(file);
    assertEquals("eyJsecond", tokens.get());
  }

  @Test
  void tokenInPlainTextToAnotherMachineWarnsOnceAndIsSent() {
    try (var log = new Log()) {
      var bearer = new BearerToken(() -> "secret");
      headersFor(bearer, SecurityLevel.PRIVACY_AND_INTEGRITY);
      headersFor(new BearerToken(() -> ""), SecurityLevel.NONE);
      assertEquals(List.of(), log.with("without TLS"));
      headersFor(bearer, SecurityLevel.NONE);
      Metadata headers = headersFor(bearer, SecurityLevel.NONE);
      assertEquals("Bearer secret", headers.get(Node.header("authorization")));
      assertEquals(1, log.with("queue.example:7400 without TLS").size());
      assertEquals(List.of(), log.with("secret"));
    }
  }

  /** Takes names without their prefix, and values, in turn. */
  private static ClientBuilder builder(String... settings) {
    var variables = new HashMap<String, String>();
    for (int i = 0; i < settings.length; i += 2) {
      variables.put("HOLDFAST_" + settings[i], settings[i + 1]);
    }
    return Client.fromEnvironment(Map.copyOf(variables));
  }

  private ClientBuilder certified(TemporaryNode secure, String name) {
    return builder("ENDPOINT", secure.endpoint(), "SERVER_NAME", name, "CA", folder + "/ca.pem",
        "CERT", folder + "/client-a.pem", "KEY", folder + "/client-a.key");
  }

  private int firstByteWith(String name, String value) throws IOException {
    try (var listener = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      Client client =
          builder("ENDPOINT", "127.0.0.1:" + listener.getLocalPort(), name, value).build();
      client.result(1, String.class, PATIENCE);
      try (client; Socket socket = listener.accept()) {
        return socket.getInputStream().read();
      }
    }
  }

  /** Describes a connection to another machine, without making one. */
  private static Metadata headersFor(BearerToken bearer, SecurityLevel level) {
    var applied = new CompletableFuture<Metadata>();
    bearer.applyRequestMetadata(new Remote(level), Runnable::run,
        new CallCredentials.MetadataApplier() {
          @Override
          public void apply(Metadata headers) {
            applied.complete(headers);
          }

          @Override
          public void fail(Status status) {
            applied.completeExceptionally(status.asRuntimeException());
          }
        });
    return applied.orTimeout(PATIENCE.toMillis(), TimeUnit.MILLISECONDS).join();
  }

  private static final class Remote extends CallCredentials.RequestInfo {
    private final SecurityLevel level;

    Remote(SecurityLevel level) {
      this.level = level;
    }

    @Override
    public MethodDescriptor<?, ?> getMethodDescriptor() {
      return null;
    }

    @Override
    public SecurityLevel getSecurityLevel() {
      return level;
    }

    @Override
    public String getAuthority() {
      return "queue.example:7400";
    }

    @Override
    public Attributes getTransportAttrs() {
      var address = new InetSocketAddress("192.0.2.1", 7400);
      return Attributes.newBuilder().set(Grpc.TRANSPORT_ATTR_REMOTE_ADDR, address).build();
    }
  }
}
