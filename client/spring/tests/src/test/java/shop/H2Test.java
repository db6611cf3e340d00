package shop;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.SpringBootTest;

@SpringBootTest(properties = "spring.datasource.url=jdbc:h2:mem:shop")
class H2Test extends ShopCase {
  @Test
  void transactionsWorkWithoutPostgresql() {
    assertThat(db.queryForObject("SELECT H2VERSION()", String.class)).isNotEmpty();
    jobs.enqueue("save", "returned");
    jobs.enqueue("save", "thrown");
    assertThat(holdfast.drain().done()).isEqualTo(2);
    assertThat(holdfast.waiting("saved", String.class)).containsExactly("returned");
  }
}
