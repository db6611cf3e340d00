package io.holdfast.spring;

import io.holdfast.Client;
import io.holdfast.ClientBuilder;
import io.holdfast.WarningMode;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.boot.convert.DurationUnit;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * The settings below "holdfast". Spring maps HOLDFAST_ENDPOINT and the command line's other
 * variables to the first ten, so those names are fixed.
 *
 * @param endpoint HOST:PORT of one or more nodes, separated by commas. The default is ports 7400 to
 *     7402 of this machine.
 * @param token The access token.
 * @param tokenFile A file with the access token. It takes precedence over the token.
 * @param useTls Whether to use TLS. A ca, cert or server-name implies it.
 * @param ca A PEM file with the authorities to trust. The default is the JVM's.
 * @param cert A PEM file with the client's certificate.
 * @param key A PEM file with the certificate's private key, in PKCS #8.
 * @param serverName The name in the nodes' certificates. The default is the endpoint's host.
 * @param warnings Whether a call with a warning is logged (warn) or rejected (error).
 * @param silenceWarnings The codes of warnings that are neither logged nor rejected.
 * @param accept The codes of guards that must not reject a call.
 * @param timeout How long a call may take with its retries.
 */
@ConfigurationProperties("holdfast")
record HoldfastProperties(
    String endpoint,
    String token,
    String tokenFile,
    @DefaultValue("false") boolean useTls,
    String ca,
    String cert,
    String key,
    String serverName,
    @DefaultValue("warn") WarningMode warnings,
    @DefaultValue List<String> silenceWarnings,
    @DefaultValue List<String> accept,
    @DefaultValue("15s") @DurationUnit(ChronoUnit.SECONDS) Duration timeout,
    @DefaultValue Worker worker,
    @DefaultValue Outbox outbox) {
  private static final Pattern VARIABLE = Pattern.compile("HOLDFAST_([A-Z_]+)");

  /**
   * The settings of the listeners' worker.
   *
   * @param enabled Whether the listeners start with the application.
   * @param concurrency How many listeners run at once, apart from those with their own concurrency.
   * @param prefetch How many more jobs to hold. Raise it for jobs under 5 ms.
   * @param timeout When a listener is interrupted and its job fails. Zero means never.
   * @param stopTimeout How long a shutdown waits for running listeners before it interrupts them.
   * @param exitOnFailure Whether the JVM exits with code 1 if the worker fails permanently. The
   *     default is true, except in a web application.
   */
  record Worker(
      @DefaultValue("true") boolean enabled,
      @DefaultValue("10") int concurrency,
      @DefaultValue("0") int prefetch,
      @DefaultValue("1h") @DurationUnit(ChronoUnit.SECONDS) Duration timeout,
      @DefaultValue("25s") @DurationUnit(ChronoUnit.SECONDS) Duration stopTimeout,
      Boolean exitOnFailure) {}

  /**
   * The settings of enqueues in a transaction.
   *
   * @param table The outbox table, as in the relay's --table: NAME or SCHEMA.NAME.
   * @param createTable Whether to create a missing outbox table at startup.
   * @param maxLag How long a row may wait for the relay before the log and the health report it.
   */
  record Outbox(
      @DefaultValue("holdfast_outbox") String table,
      @DefaultValue("true") boolean createTable,
      @DefaultValue("1m") @DurationUnit(ChronoUnit.SECONDS) Duration maxLag) {}

  /** Differs from Boot's binding: an empty variable hides no setting, and a typo is an error. */
  static HoldfastProperties read(ConfigurableEnvironment environment) {
    var sources = new ArrayList<ConfigurationPropertySource>();
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      sources.add(source.filter(name -> !isBlank(source.getConfigurationProperty(name))));
    }
    // The server and Kubernetes have further variables that begin with HOLDFAST_.
    var strict = new NoUnboundElementsBindHandler(BindHandler.DEFAULT, source ->
        !(source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource)
            && new UnboundElementsSourceFilter().apply(source));
    try {
      return new Binder(sources, new PropertySourcesPlaceholdersResolver(environment))
          .bindOrCreate("holdfast", Bindable.of(HoldfastProperties.class), strict);
    } catch (BindException error) {
      if (error.getCause() instanceof UnboundConfigurationPropertiesException unknown) {
        // With the cause, Boot would print the values, and one may be a token.
        throw new IllegalArgumentException("Holdfast has no such settings: "
            + unknown.getUnboundProperties().stream().map(ConfigurationProperty::getName).toList());
      }
      throw error;
    }
  }

  /** Applies the rules of the command line's variables. An error names both spellings. */
  ClientBuilder clientBuilder() {
    var variables = new HashMap<String, String>();
    variables.put("HOLDFAST_ENDPOINT", endpoint);
    variables.put("HOLDFAST_TOKEN", token);
    variables.put("HOLDFAST_TOKEN_FILE", tokenFile);
    variables.put("HOLDFAST_USE_TLS", Boolean.toString(useTls));
    variables.put("HOLDFAST_CA", ca);
    variables.put("HOLDFAST_CERT", cert);
    variables.put("HOLDFAST_KEY", key);
    variables.put("HOLDFAST_SERVER_NAME", serverName);
    try {
      return Client.fromEnvironment(variables);
    } catch (IllegalArgumentException error) {
      throw new IllegalArgumentException(VARIABLE.matcher(error.getMessage()).replaceAll(name ->
          "holdfast." + name.group(1).toLowerCase(Locale.ROOT).replace('_', '-') + " ($0)"));
    }
  }

  private static boolean isBlank(ConfigurationProperty property) {
    return property != null && property.getValue().toString().isBlank();
  }
}
