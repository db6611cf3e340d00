package shop;

import io.holdfast.Client;
import io.holdfast.spring.HoldfastTemplate;
import io.holdfast.spring.HoldfastTest;
import io.holdfast.spring.HoldfastTester;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.context.TestPropertySource;
import org.springframework.transaction.support.TransactionTemplate;

@HoldfastTest
@TestPropertySource(properties = {
    "shop.queue=orders",
    "holdfast.ca=/a test must ignore this",
    "spring.datasource.hikari.auto-commit=false", // It would hide a missing commit.
    "spring.jackson.property-naming-strategy=SNAKE_CASE",
    "spring.jpa.hibernate.ddl-auto=create",
    "spring.test.observability.auto-configure=true"})
abstract class ShopCase {
  static final List<Object> SEEN = new CopyOnWriteArrayList<>();

  @Autowired Client client;
  @Autowired HoldfastTemplate jobs;
  @Autowired HoldfastTester holdfast;
  @Autowired JdbcTemplate db;
  @Autowired TransactionTemplate jpa;

  @BeforeEach
  void forget() {
    SEEN.clear();
    jpa.executeWithoutResult(transaction -> db.update("DELETE FROM customer"));
  }

  List<String> customers() {
    return db.queryForList("SELECT name FROM customer ORDER BY name", String.class);
  }

  List<String> mails() {
    return holdfast.waiting("mail", String.class);
  }
}
