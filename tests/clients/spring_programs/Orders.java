package orders;

import io.holdfast.HoldfastException;
import io.holdfast.spring.HoldfastListener;
import io.holdfast.spring.HoldfastTemplate;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.support.TransactionTemplate;

/** An application on MariaDB, which prints what it does. spring_mariadb.py runs it. */
@SpringBootApplication
public class Orders implements CommandLineRunner {
  @Autowired HoldfastTemplate jobs;
  @Autowired JdbcTemplate db;
  @Autowired TransactionTemplate transactions;

  public static void main(String[] args) {
    SpringApplication.run(Orders.class, args);
  }

  @Override
  public void run(String... args) {
    db.execute("CREATE TABLE IF NOT EXISTS orders (name varchar(30) PRIMARY KEY)");
    switch (args[0]) {
      case "list" -> db.queryForList("SELECT name FROM orders", String.class)
          .forEach(name -> print("row", name));
      case "work" -> transactions.executeWithoutResult(transaction -> {
        order("slow");
        print("open", "slow");
        db.execute("DO SLEEP(75)"); // Only renewals keep its job pending for so long.
      });
      default -> {
        var next = new AtomicInteger();
        for (int i = 0; i < 4; i++) {
          new Thread(() -> {
            for (int n = next.incrementAndGet(); n < 100_000; n = next.incrementAndGet()) {
              transact(args[0] + "-" + n, n);
            }
          }).start();
        }
      }
    }
  }

  @HoldfastListener("orders")
  void handle(String name) {
    boolean missing = db.queryForList("SELECT 1 FROM orders WHERE name = ?", name).isEmpty();
    print(missing ? "missed" : "found", name);
  }

  private void transact(String name, int number) {
    try {
      transactions.executeWithoutResult(transaction -> {
        order(name);
        if (number % 7 == 0) {
          Object savepoint = transaction.createSavepoint();
          order(name + "/undone");
          transaction.rollbackToSavepoint(savepoint);
        }
        db.execute("DO SLEEP(0.01)"); // A job that did not wait would run now.
        if (number % 5 == 0) {
          transaction.setRollbackOnly();
        }
      });
    } catch (UnexpectedRollbackException refused) {
      print("refused", name);
    }
    print("ended", name);
  }

  private void order(String name) {
    db.update("INSERT INTO orders VALUES (?)", name);
    try {
      jobs.enqueue("orders", name);
    } catch (HoldfastException swallowed) {
      print(swallowed.outcomeKnown() ? "failed" : "unsure", name);
    }
  }

  private static void print(String event, String name) {
    System.out.println("<" + event + " " + name + ">");
  }
}
