package io.holdfast;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/** The variables that the holdfast command reads; see docs/cli.md. An empty one counts as unset. */
record Environment(Map<String, String> variables) {
  private static final int TOKEN_FILE_BYTES_MAX = 4 << 20;

  /** Throws an IllegalArgumentException for a setting that it cannot honour. */
  ClientBuilder builder() {
    String endpoints = text("HOLDFAST_ENDPOINT");
    var builder = endpoints.isEmpty() ? ClientBuilder.local() : new ClientBuilder(endpoints);
    builder.environment(this);
    Path ca = file("HOLDFAST_CA");
    Path certificate = file("HOLDFAST_CERT");
    Path key = file("HOLDFAST_KEY");
    String serverName = text("HOLDFAST_SERVER_NAME");
    Checks.that((certificate == null) == (key == null),
        "HOLDFAST_CERT and HOLDFAST_KEY work only together");
    if (usesTls() || ca != null || certificate != null || !serverName.isEmpty()) {
      builder.tls(ClientBuilder.credentials(ca, certificate, key));
    }
    if (!serverName.isEmpty()) {
      builder.serverName(Endpoints.host(serverName, "HOLDFAST_SERVER_NAME"));
    }
    Path tokenFile = file("HOLDFAST_TOKEN_FILE");
    return tokenFile == null
        ? builder.token(text("HOLDFAST_TOKEN")) : builder.tokenSource(tokensIn(tokenFile));
  }

  WarningMode warnings() {
    String value = text("HOLDFAST_WARNINGS");
    return switch (value.toLowerCase(Locale.ROOT)) {
      case "warn", "" -> WarningMode.WARN;
      case "error" -> WarningMode.ERROR;
      default -> throw new IllegalArgumentException(
          "HOLDFAST_WARNINGS is \"" + value + "\", but must be warn or error");
    };
  }

  List<String> silencedWarnings() {
    return List.of(text("HOLDFAST_SILENCE_WARNINGS").split(","));
  }

  List<String> acceptedGuards() {
    return List.of(text("HOLDFAST_ACCEPT").split(","));
  }

  private boolean usesTls() {
    String value = text("HOLDFAST_USE_TLS");
    return switch (value.toLowerCase(Locale.ROOT)) {
      case "true", "1", "yes", "on" -> true;
      case "false", "0", "no", "off", "" -> false;
      default -> throw new IllegalArgumentException(
          "HOLDFAST_USE_TLS is \"" + value + "\", but must be true or false");
    };
  }

  private String text(String name) {
    String value = variables.get(name);
    return value == null ? "" : value.strip();
  }

  /** Returns null if the variable is unset. An error must not show a secret that it holds. */
  private Path file(String name) {
    String value = text(name);
    boolean secret = value.startsWith("hf_") || value.startsWith("eyJ") || value.startsWith("---");
    Checks.that(!secret || Files.exists(Path.of(value)),
        name + " takes the name of a readable file, not its contents");
    return value.isEmpty() ? null : Path.of(value);
  }

  /** A JWT is replaced before it expires. While its file is missing or empty, it stays. */
  static Supplier<String> tokensIn(Path file) {
    var token = new AtomicReference<>(readToken(file));
    if (!token.get().startsWith("eyJ") || !Files.isRegularFile(file)) {
      return token::get;
    }
    return () -> {
      try {
        return token.updateAndGet(old -> readToken(file));
      } catch (IllegalArgumentException beingReplaced) {
        return token.get();
      }
    };
  }

  private static String readToken(Path file) {
    try (InputStream input = Files.newInputStream(file)) {
      byte[] bytes = input.readNBytes(TOKEN_FILE_BYTES_MAX + 1);
      Checks.range(bytes.length, 0, TOKEN_FILE_BYTES_MAX, "the size of HOLDFAST_TOKEN_FILE");
      String text = new String(bytes, StandardCharsets.UTF_8).replace("\ufeff", "");
      return Checks.nonEmpty(BearerToken.clean(text), "HOLDFAST_TOKEN_FILE " + file);
    } catch (IOException error) {
      throw new IllegalArgumentException("could not read HOLDFAST_TOKEN_FILE: " + error, error);
    }
  }
}
