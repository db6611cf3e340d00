package io.holdfast;

import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Tells a pool's tasks apart by their stacks, because Java has no identity for a task. Thread-safe.
 */
final class CallSites {
  private static final Set<String> ENTRIES = Set.of(Job.class.getName(), Handle.class.getName());

  /** Only a test replaces it. A StackWalker needs no line numbers, and no JVM flag shortens it. */
  static volatile CallSites probe = new CallSites(() -> StackWalker.getInstance().walk(frames ->
      frames.map(one -> new Frame(one.getClassName(), one.getMethodName(), one.getByteCodeIndex()))
          .toList()));

  /** One call on a stack. */
  record Frame(String type, String method, int offset) {}

  /** Whether two calls of one method have shown the same stack, except for their offsets. */
  final boolean works;

  private final Supplier<List<Frame>> stack;

  CallSites(Supplier<List<Frame>> stack) {
    this.stack = stack;
    works = passesSelfTest();
  }

  /** Returns the application's frames below its call of this library. */
  List<Frame> here() {
    return !works ? List.of() : stack.get().stream().dropWhile(one -> !ENTRIES.contains(one.type))
        .filter(one -> !one.type.startsWith("java.")).toList();
  }

  /** A pool's next task has another outermost method, or has come to the same call again. */
  boolean continues(List<Frame> earlier) {
    List<Frame> now = here();
    return !now.equals(earlier) && outermost(now).equals(outermost(earlier));
  }

  private boolean passesSelfTest() {
    try {
      List<Frame> first = stack.get();
      List<Frame> second = stack.get();
      return !first.equals(second) && outermost(first).equals(outermost(second))
          && first.stream().anyMatch(one -> one.type.equals(CallSites.class.getName()));
    } catch (RuntimeException unsupported) {
      return false;
    }
  }

  private static String outermost(List<Frame> frames) {
    return frames.stream().reduce((inner, outer) -> outer)
        .map(frame -> frame.type + "." + frame.method).orElse("");
  }
}
