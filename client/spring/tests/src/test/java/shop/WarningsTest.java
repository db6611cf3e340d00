package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.holdfast.Client;
import io.holdfast.NewJob;
import io.holdfast.spring.HoldfastTemplate;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

@ExtendWith(OutputCaptureExtension.class)
class WarningsTest extends NodeCase {
  private static final String CODE = "enqueue_outside_transaction";

  private final TransactionTemplate transaction = new TransactionTemplate(
      new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:warnings")));

  private void bypassTransaction(ApplicationContext context) {
    transaction.execute(status -> context.getBean(Client.class).enqueue("mail", "anna"));
  }

  @Test
  void clientBeanWarnsInsideATransaction(CapturedOutput log) {
    application().run(this::bypassTransaction);
    assertThat(log.getAll()).contains("queue mail: ", "[" + CODE + "]");
    application("holdfast.warnings=error").run(context ->
        assertThatThrownBy(() -> bypassTransaction(context))
            .hasMessageContainingAll(CODE, "WARNING_REJECTED"));
  }

  @Test
  void deliberateEnqueuesAreAccepted() {
    application("holdfast.warnings=error").run(context -> {
      Client client = context.getBean(Client.class);
      client.enqueue("quiet", "outside");
      transaction.executeWithoutResult(status -> {
        context.getBean(HoldfastTemplate.class).enqueueNow("quiet", "now");
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            client.enqueue("quiet", "after the commit");
          }
        });
      });
      transaction.setReadOnly(true);
      transaction.execute(status -> client.enqueue("quiet", "nothing can roll back"));
      assertThat(client.getQueue("quiet").getCounts().getReady()).isEqualTo(4);
    });
  }

  @Test
  void settingAcceptsAGuard() {
    NewJob doomed = NewJob.of("x").delay(Duration.ofHours(2)).ttl(Duration.ofHours(1));
    application().run(context ->
        assertThatThrownBy(() -> context.getBean(Client.class).enqueue("doomed", doomed))
            .hasMessageContaining("delay_beyond_ttl"));
    application("holdfast.accept=delay_beyond_ttl").run(context ->
        assertThat(context.getBean(Client.class).enqueue("doomed", doomed).id()).isPositive());
  }

  @Test
  void listOrVariableSilencesACode(CapturedOutput log) {
    application("holdfast.silence-warnings[0]=" + CODE).run(this::bypassTransaction);
    var variables = new SystemEnvironmentPropertySource("test-systemEnvironment",
        Map.of("HOLDFAST_WARNINGS", " Error ", "HOLDFAST_SILENCE_WARNINGS", "new, " + CODE + ","));
    application()
        .withInitializer(one -> one.getEnvironment().getPropertySources().addFirst(variables))
        .run(this::bypassTransaction);
    assertThat(log.getAll()).doesNotContain(CODE);
  }
}
