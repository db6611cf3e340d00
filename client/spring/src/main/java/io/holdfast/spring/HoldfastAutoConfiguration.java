package io.holdfast.spring;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.grpc.InsecureChannelCredentials;
import io.holdfast.Client;
import io.holdfast.ClientBuilder;
import io.holdfast.Codec;
import io.holdfast.Outbox;
import java.sql.SQLException;
import java.util.concurrent.Executor;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.sql.init.dependency.DependsOnDatabaseInitialization;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.transaction.ReactiveTransactionManager;
import org.springframework.util.ClassUtils;
import org.springframework.util.function.SingletonSupplier;

/**
 * Provides a {@link HoldfastTemplate}, a {@link HoldfastWorker}, a {@link Client}, an
 * {@link Outbox} and a {@link Codec}. The application's own bean replaces any of the last three.
 */
@AutoConfiguration
public final class HoldfastAutoConfiguration {
  private static final Logger LOG = LoggerFactory.getLogger(HoldfastTemplate.class);
  private static final String HEALTH_IS_ON =
      "${management.health.holdfast.enabled:${management.health.defaults.enabled:true}}";

  private final ConfigurableApplicationContext context;
  private final HoldfastProperties settings;
  private final TestNode testNode; // Null without @HoldfastTest.

  HoldfastAutoConfiguration(ConfigurableApplicationContext context, ObjectProvider<TestNode> node) {
    this.context = context;
    settings = HoldfastProperties.read(context.getEnvironment());
    Internals.silenced = settings.silenceWarnings().contains(Internals.WARNING);
    testNode = node.getIfAvailable();
  }

  @Bean
  @ConditionalOnMissingBean
  Codec holdfastCodec(ObjectProvider<ObjectMapper> jackson2) {
    ObjectMapper mapper =
        ClassUtils.isPresent("tools.jackson.databind.json.JsonMapper", context.getClassLoader())
            ? Jackson3Bridge.find(context) : null;
    mapper = mapper == null ? jackson2.getIfAvailable() : mapper;
    // The mappers for XML, YAML and CBOR are ObjectMappers, too.
    return mapper != null && "JSON".equals(mapper.getFactory().getFormatName())
        ? Codec.json(mapper) : Codec.json();
  }

  @Bean
  Observations holdfastObservations() {
    return new Observations(context);
  }

  @Bean
  @ConditionalOnMissingBean
  Client holdfastClient(
      Codec codec, Observations observations, ObjectProvider<ClientCustomizer> customizers) {
    ClientBuilder builder = testNode == null ? settings.clientBuilder() : testNode.clientBuilder();
    builder.timeout(settings.timeout()).codec(codec).instrument(observations)
        .warnings(settings.warnings())
        .silenceWarnings(settings.silenceWarnings().toArray(String[]::new))
        .accept(settings.accept().toArray(String[]::new))
        .transactionCheck(OpenTransactions::isBypassedByMistake);
    customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
    if (testNode != null) {
      builder.token(null).tls(InsecureChannelCredentials.create());
    }
    return builder.build();
  }

  @Bean
  @ConditionalOnMissingBean
  Outbox holdfastOutbox(Codec codec, Observations observations) {
    return new Outbox().table(testNode == null ? settings.outbox().table() : testNode.table)
        .codec(codec).instrument(observations);
  }

  @Bean
  OutboxTable holdfastOutboxTable(Outbox outbox, ObjectProvider<DataSource> sources) {
    return new OutboxTable(outbox, SingletonSupplier.ofNullable(() -> sources.getIfUnique())::get,
        settings.outbox().maxLag(), testNode != null);
  }

  /** Runs after the application's migrations, because Flyway rejects a schema that has tables. */
  @Bean
  @DependsOnDatabaseInitialization
  SmartInitializingSingleton holdfastOutboxSetup(OutboxTable table) {
    return () -> {
      if (context.getBeanNamesForType(ReactiveTransactionManager.class).length > 0) {
        LOG.warn("HoldfastTemplate cannot see reactive transactions: it adds their jobs at once, "
            + "even if they roll back. Insert the outbox row with SQL there");
      }
      try {
        if (settings.outbox().createTable() || testNode != null) {
          table.create();
        }
      } catch (SQLException | IllegalStateException error) { // The application may not need it.
        LOG.warn("could not create the outbox table {}; if you use the relay, run "
            + "`holdfast-relay migrate`, and set holdfast.outbox.create-table=false: {}",
            table.outbox.table(), error.getMessage());
      }
    };
  }

  /** The parameter makes Spring close the gate before the client. */
  @Bean
  ShutdownGate holdfastShutdownGate(Client client) {
    return new ShutdownGate();
  }

  /** An executor can wait for its tasks when it closes, and their transactions may still commit. */
  @Bean
  SmartInitializingSingleton holdfastShutdownOrder() {
    return () -> {
      for (String executor : context.getBeanNamesForType(Executor.class, false, false)) {
        context.getBeanFactory().registerDependentBean("holdfastShutdownGate", executor);
      }
    };
  }

  @Bean
  HoldfastTemplate holdfastTemplate(
      Client client, OutboxTable table, Observations observations, ShutdownGate gate) {
    return new HoldfastTemplate(client, table, observations, gate);
  }

  @Bean
  HoldfastWorker holdfastWorker(Client client) {
    return new HoldfastWorker(
        context, client, settings.worker(), settings.worker().enabled() && testNode == null);
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "io.micrometer.core.instrument.MeterRegistry")
  static class Metrics {
    @Bean
    WorkerMetrics holdfastMetrics(HoldfastWorker worker) {
      return new WorkerMetrics(worker);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
  @ConditionalOnExpression(HEALTH_IS_ON)
  static class Boot3Health {
    @Bean
    @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
    org.springframework.boot.actuate.health.HealthIndicator holdfastHealthIndicator(
        Client client, HoldfastWorker worker, OutboxTable table) {
      return () -> {
        var report = new HealthReport(client, worker, table);
        return org.springframework.boot.actuate.health.Health.status(report.status)
            .withDetails(report.details).build();
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
  @ConditionalOnExpression(HEALTH_IS_ON)
  static class Boot4Health {
    @Bean
    @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
    org.springframework.boot.health.contributor.HealthIndicator holdfastHealthIndicator(
        Client client, HoldfastWorker worker, OutboxTable table) {
      return () -> {
        var report = new HealthReport(client, worker, table);
        return org.springframework.boot.health.contributor.Health.status(report.status)
            .withDetails(report.details).build();
      };
    }
  }
}
