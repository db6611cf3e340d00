package shop;

import java.util.Set;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.ClassUtils;

/** Lets the starter look for a name that Spring or Hibernate does not have, until it is closed. */
final class BrokenProbe implements AutoCloseable {
  static final String WARNING = "[runtime_probe_failed]";
  private static final Class<?> INTERNALS =
      ClassUtils.resolveClassName("io.holdfast.spring.Internals", null);

  private final String field;
  private final Object real;

  BrokenProbe(String field) {
    this.field = field;
    real = ReflectionTestUtils.getField(INTERNALS, field);
    set("renamed");
  }

  @Override
  public void close() {
    set(real);
  }

  private void set(Object name) {
    ReflectionTestUtils.setField(INTERNALS, field, name);
    ReflectionTestUtils.setField(INTERNALS, "readsStacks", null);
    ((Set<?>) ReflectionTestUtils.getField(INTERNALS, "WARNED")).clear();
  }
}
