package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.test.util.ReflectionTestUtils;

/** Which statements write, by the cases that the Python library has too. */
class StatementsTest {
  @Test
  void sharedCases() throws Exception {
    Class<?> watch = Class.forName("io.holdfast.spring.SqlWatch");
    List<String> rows = Files.readAllLines(Path.of(System.getenv("SQL_CASES"))).stream()
        .filter(line -> line.startsWith("sql | ")).toList();
    assertFalse(rows.isEmpty());
    for (String row : rows) {
      String[] cells = row.split(" \\| ", 3);
      Object writes = ReflectionTestUtils.invokeMethod(watch, "classify", cells[2]);
      assertEquals(cells[1], String.valueOf(writes), row);
    }
  }
}
