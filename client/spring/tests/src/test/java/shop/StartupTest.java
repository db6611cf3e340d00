package shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import io.holdfast.Codec;
import io.holdfast.Job;
import io.holdfast.spring.HoldfastListener;
import io.holdfast.spring.HoldfastTemplate;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;
import org.springframework.scheduling.annotation.Async;
import reactor.core.publisher.Mono;
import shop.base.Mailer;

class StartupTest extends NodeCase {
  static class TwoValues {
    @HoldfastListener("mail")
    void send(String to, String subject) {}
  }

  static class Hidden {
    @HoldfastListener("mail")
    private void send() {}
  }

  static class Detached {
    @Async
    @HoldfastListener("mail")
    void send() {}
  }

  static class GenericJob {
    @HoldfastListener("mail")
    void send(Job<List<String>> job) {}
  }

  static class ManyJobs {
    @HoldfastListener("mail")
    void send(List<Job<String>> jobs) {}
  }

  static class Reactive {
    @HoldfastListener("mail")
    Mono<Void> send() {
      return Mono.empty();
    }
  }

  static class Heir extends Mailer {}

  static class Configured {
    @HoldfastListener(value = "${queue}", concurrency = "${slots:}", timeout = "${limit:}")
    void send() {}
  }

  private static String failure(ApplicationContextRunner application) {
    var text = new StringWriter();
    application.run(context -> {
      assertThat(context).hasFailed();
      context.getStartupFailure().printStackTrace(new PrintWriter(text));
    });
    return text.toString();
  }

  private static ApplicationContextRunner withVariables(Map<String, Object> variables) {
    return application().withInitializer(context -> context.getEnvironment().getPropertySources()
        .addFirst(new SystemEnvironmentPropertySource("test-systemEnvironment", variables)));
  }

  @Test
  void badSignatureNamesTheMethodAndTheFix() {
    Map.of(TwoValues.class, "into one record", Hidden.class, "must not be private",
        Detached.class, "remove @Async", GenericJob.class, "data, Job<?> job)",
        ManyJobs.class, "WorkerBuilder.onJobs", Reactive.class, "Mono.toFuture()")
        .forEach((type, fix) -> assertThat(failure(application().withBean(type)))
            .contains(type.getName() + ".send", fix));
  }

  @Test
  void listenerThatTheProxyCannotReachIsRejected() {
    application("holdfast.worker.enabled=false").withBean(Heir.class)
        .run(context -> assertThat(context).hasNotFailed());
    assertThat(failure(application()
        .withBean(Heir.class, () -> (Heir) new ProxyFactory(new Heir()).getProxy())))
        .contains("Heir.send", "public or protected");
  }

  @Test
  void mapperForAnotherFormatIsIgnored() {
    Map.of("JSON", "item_name", "XML", "itemName").forEach((format, field) -> {
      var mapper = new ObjectMapper(new JsonFactory() {
        @Override
        public String getFormatName() {
          return format;
        }
      }).setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE);
      application().withBean(ObjectMapper.class, () -> mapper).run(context -> assertThat(
          context.getBean(Codec.class).encode(new Shop.Line("tea", null))).asString(UTF_8)
          .contains(field));
    });
  }

  @Test
  void badAttributeNamesTheMethodAndTheValue() {
    Map.of("other=1", "${queue}", "queue=a b", "the queue \"a b\"",
        "queue=a,slots=0", "not \"0\"", "queue=a,limit=soon", "'soon'")
        .forEach((settings, cause) -> assertThat(
            failure(application(settings.split(",")).withBean(Configured.class)))
            .contains("Configured.send", cause));
  }

  @Test
  void twoListenersOnOneQueueAreBothNamed() {
    assertThat(failure(application("queue=mail")
        .withBean("first", Configured.class).withBean("second", Configured.class)))
        .containsPattern("bean second: mail already has the listener .* bean first");
  }

  @Test
  void wrongSettingIsNamedWithoutItsSecret() {
    for (String name : List.of("holdfast.tokn", "holdfast.token-file")) {
      assertThat(failure(application(name + "=hf_secret"))).contains(name)
          .doesNotContain("hf_secret");
    }
    assertThat(failure(withVariables(Map.of("HOLDFAST_TOKEN_FILE", "/missing/token"))))
        .contains("holdfast.token-file (HOLDFAST_TOKEN_FILE)", "/missing/token");
  }

  @Test
  void emptyAndForeignVariablesChangeNothing() {
    Map<String, Object> variables =
        Map.of("HOLDFAST_TIMEOUT", " ", "HOLDFAST_USE_TLS", "", "HOLDFAST_PORT", "of Kubernetes");
    // The empty variable must not hide this mistake.
    assertThat(failure(withVariables(variables).withPropertyValues("holdfast.timeout=300")))
        .contains("not 300000");
    withVariables(variables).run(context -> {
      long id = context.getBean(HoldfastTemplate.class).enqueueNow("mail", "anna").id();
      assertThat(node.client().getJob(id, String.class).data()).isEqualTo("anna");
    });
  }

  @Test
  void editorsGetTheSettingsWithDescriptions() throws IOException {
    var all = new StringBuilder();
    for (var file : new PathMatchingResourcePatternResolver()
        .getResources("classpath*:META-INF/spring-configuration-metadata.json")) {
      if (file.getURL().toString().contains("holdfast-spring-boot-starter")) {
        all.append(file.getContentAsString(UTF_8));
      }
    }
    assertThat(all).contains("holdfast.token-file", "holdfast.worker.stop-timeout", "\"25s\"",
        "holdfast.outbox.create-table", "Whether to create a missing outbox table");
  }
}
