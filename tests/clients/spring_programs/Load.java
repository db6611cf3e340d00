package com.example;

import java.util.concurrent.CompletableFuture;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.CommandLineRunner;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Component;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Signs up the example's users FIRST to LAST, and rolls every tenth back. It then enqueues in one
 * more transaction, which stays open until the process is killed.
 */
@Component
class Load implements CommandLineRunner {
  @Autowired SignUps signUps;
  @Autowired JdbcClient db;
  @Autowired TransactionTemplate transactions;

  @Override
  public void run(String... range) {
    for (int n = Integer.parseInt(range[0]); n <= Integer.parseInt(range[1]); n++) {
      int user = n;
      transactions.executeWithoutResult(transaction -> {
        signUps.signUp(Integer.toString(user));
        db.sql("SELECT pg_sleep(0.005)").query().listOfRows(); // The faults fall among the commits.
        if (user % 10 == 0) {
          transaction.setRollbackOnly();
        }
      });
    }
    transactions.executeWithoutResult(transaction -> {
      signUps.signUp("never committed");
      System.out.println("in an open transaction");
      new CompletableFuture<Void>().join();
    });
  }
}
