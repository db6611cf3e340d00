package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.AfterEach;

/** Also collects each test's warnings. */
abstract class WithWarnings extends WithNode {
  final Log log = new Log();

  @AfterEach
  void closeLog() {
    log.close();
  }

  static ClientBuilder strict() {
    return Client.builder(node.endpoint()).timeout(PATIENCE).warnings(WarningMode.ERROR);
  }

  void expectNoWarning() {
    assertEquals(List.of(), warnings());
  }

  void expectOneWarning(String code, String text) {
    List<String> lines = warnings();
    assertEquals(1, lines.size(), lines.toString());
    String line = lines.get(0);
    assertTrue(line.endsWith("[" + code + "]") && line.contains(text), line);
  }

  List<String> warnings() {
    return log.with("WARNING ").stream().filter(line -> line.matches(".* \\[\\w+]")).toList();
  }
}
