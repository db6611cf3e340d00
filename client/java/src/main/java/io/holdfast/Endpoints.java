package io.holdfast;

import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads endpoints as people write them, with the rules of the holdfast command. */
final class Endpoints {
  private static final int ENDPOINTS_MAX = 100;
  private static final Pattern HOST_AND_PORT =
      Pattern.compile("(?:\\[([^\\[\\]]+)]|([\\w.-]+))(?::(.*))?");

  private Endpoints() {}

  /** Returns each endpoint once, as HOST:PORT. Throws IllegalArgumentException. */
  static List<String> parse(String text) {
    Checks.that(
        Checks.present(text, "endpoints").chars().noneMatch(c -> "@?=".indexOf(c) >= 0),
        "the endpoint is not shown, because it may contain a password; "
            + "write HOST:PORT and nothing else");
    List<String> all =
        Stream.of(text.split("(?U)[\\s,]+"))
            .filter(part -> !part.isEmpty())
            .map(Endpoints::parseOne)
            .distinct()
            .toList();
    Checks.that(!all.isEmpty(), "no endpoint is given; write HOST:PORT, as in 127.0.0.1:7400");
    Checks.range(all.size(), 1, ENDPOINTS_MAX, "the number of endpoints");
    return all;
  }

  static boolean isAddress(String text) {
    try {
      return parseOne(text).equals(text);
    } catch (IllegalArgumentException wrong) {
      return false;
    }
  }

  /** Returns a host's name or address as it stands before a port. */
  static String host(String text, String name) {
    String host = isIpv6(text) ? "[" + text + "]" : text;
    Checks.that(isHost(host), name + " must be a DNS name or an address, not \"" + text + "\"");
    return host;
  }

  private static String parseOne(String text) {
    String prefix = "endpoint \"" + text + "\": ";
    Checks.that(!text.contains("://"), prefix + "write HOST:PORT, without a scheme");
    int colon = text.lastIndexOf(':');
    if (colon > 0 && isIpv6(text.substring(0, colon)) && isPort(text.substring(colon + 1))) {
      Checks.that(!isIpv6(text), prefix + "the last part may be a port; write [ADDRESS]:PORT");
      return "[" + text.substring(0, colon) + "]" + text.substring(colon);
    }
    Matcher parts = HOST_AND_PORT.matcher(isIpv6(text) ? "[" + text + "]" : text);
    Checks.that(
        parts.matches() && (parts.group(1) == null || isIpv6(parts.group(1))),
        prefix + "write HOST:PORT or [ADDRESS]:PORT, and nothing else");
    String port = Objects.requireNonNullElse(parts.group(3), "7400");
    Checks.that(isPort(port), prefix + "\"" + port + "\" is not a port number from 1 to 65535");
    String host = parts.group(1) == null ? parts.group(2) : "[" + parts.group(1) + "]";
    Checks.that(isHost(host), prefix + "gRPC for Java takes only DNS names, without underscores");
    return host + ":" + port;
  }

  private static boolean isPort(String text) {
    int port = text.matches("[0-9]{1,5}") ? Integer.parseInt(text) : 0;
    return port >= 1 && port <= 65535;
  }

  private static boolean isIpv6(String text) {
    return isHost("[" + text + "]");
  }

  private static boolean isHost(String text) {
    try {
      return text.equals(new URI("//" + text).getHost());
    } catch (URISyntaxException wrong) {
      return false;
    }
  }
}
