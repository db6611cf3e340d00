package stopped;

import com.zaxxer.hikari.HikariDataSource;
import io.holdfast.spring.HoldfastAutoConfiguration;
import io.holdfast.spring.HoldfastListener;
import io.holdfast.spring.HoldfastTemplate;
import java.util.Random;
import javax.sql.DataSource;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The application that stops.py stops. Its short and long transactions ignore the stop. */
@ImportAutoConfiguration(HoldfastAutoConfiguration.class)
public class Stopped {
  private static final String NAME = System.getenv("NAME");
  private static final long SEED = Long.parseLong(System.getenv("SEED"));
  private static final int LANE = 10_000; // So many numbers for each series of transactions.

  private static volatile DataSource source;
  private static volatile HoldfastTemplate jobs;

  public static void main(String[] args) {
    ConfigurableApplicationContext context = SpringApplication.run(Stopped.class, args);
    source = context.getBean(DataSource.class);
    jobs = context.getBean(HoldfastTemplate.class);
    if (SEED % 2 == 0) { // In real applications, the pool closes before or after the client.
      context.getBeanFactory().registerDependentBean("holdfastTemplate", "pool");
    }
    for (int lane = 1; lane < 4; lane++) {
      jobs.enqueueNow(NAME, lane * LANE);
    }
    for (int number = 0; number < LANE; number++) { // Like a web server, until the very end.
      transact(number, 1, 2);
    }
  }

  @Bean
  HikariDataSource pool(@Value("${spring.datasource.url}") String url) {
    var pool = new HikariDataSource();
    pool.setJdbcUrl(url);
    pool.setMaximumPoolSize(4);
    return pool;
  }

  @HoldfastListener("${NAME}")
  void work(Integer number) {
    transact(number, 1, 2, 10, 1000);
    jobs.enqueueNow(NAME, number + 1);
  }

  private static void transact(int number, int... sizes) {
    var dice = new Random(new Random(SEED + number).nextLong());
    var db = new JdbcTemplate(source);
    String name = NAME + "." + number;
    int size = sizes[dice.nextInt(sizes.length)];
    print("begun", name);
    new TransactionTemplate(new JdbcTransactionManager(source)).executeWithoutResult(status -> {
      for (int row = 0; row < size; row++) {
        db.update("INSERT INTO orders VALUES (?)", name + "/" + row);
        jobs.enqueue("mail", name + "/" + row);
        db.execute("SELECT pg_sleep(" + dice.nextDouble() * (size < 3 ? 0.03 : 0.5) + ")");
        if (number % 3 != 0) {
          Thread.interrupted(); // Otherwise the next enqueue throws.
        }
      }
      if (dice.nextInt(5) == 0) {
        status.setRollbackOnly();
      } else {
        print("committing", name);
      }
    });
    print("ended", name);
  }

  private static void print(String event, String name) {
    System.out.println("<" + event + " " + name + ">");
  }
}
