package io.holdfast;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.google.common.collect.Iterables;
import com.google.protobuf.ByteString;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Lazy values and the types of other libraries, without a server. */
class ReturnedWorkTest {
  interface Future {
    default void onComplete(Runnable callback) {}
  }

  interface Disposable {
    default boolean isDisposed() {
      return true;
    }
  }

  interface Try {
    Object get();
  }

  interface Sequence {
    Iterator<?> iterator();
  }

  record Tried(Supplier<Object> work) implements Try {
    @Override
    public Object get() {
      return work.get();
    }
  }

  record Report(Iterable<Integer> lines) {}

  @Test
  void lazyWorkRunsOnce() throws ExecutionException {
    var runs = new AtomicInteger();
    Iterable<Integer> lazy = Iterables.transform(List.of(0), zero -> runs.incrementAndGet());
    Sequence sequence = new Sequence() {
      @Override
      public Iterator<?> iterator() {
        return lazy.iterator();
      }
    };
    assertEquals(List.of(1), await(lazy));
    assertEquals(List.of(2), await(lazy.iterator()));
    assertEquals(List.of(List.of(3)), await(List.of(sequence)));
    assertEquals(new Report(List.of(4)), await(new Report(lazy)));
    assertEquals(4, runs.get());
  }

  @Test
  void failedOrEndlessWorkFails() {
    expectFailure("by zero", Stream.of(0).map(zero -> 1 / zero).iterator());
    expectFailure("by zero", new Tried(() -> 1 / List.of().size()));
    expectFailure("down", new KeptValuesTest.Cons(failedFuture(new Exception("down"))));
    expectFailure("over 1,000,000", Iterables.cycle(1));
    expectFailure("is no Future", new Future() {});
    expectFailure("is no Future", List.of(new Disposable() {}));
  }

  @Test
  void finishedValuesStayAsTheyAre() throws ExecutionException {
    for (Object value : List.of(Path.of("a/b"), ByteString.copyFrom(new byte[2_000_000]),
        JsonNodeFactory.instance.objectNode().put("a", 1), new Tried(() -> 1),
        new KeptValuesTest.Page(), new KeptValuesTest.Cons(1))) {
      assertSame(value, await(value));
    }
    assertEquals(1, await(new Tried(() -> completedFuture(1))));
  }

  private static Object await(Object value) throws ExecutionException {
    var job = new Job<>(io.holdfast.v1.Job.getDefaultInstance(), Object.class, null);
    return ReturnedWork.await(value, job, Duration.ZERO);
  }

  private static void expectFailure(String text, Object value) {
    Throwable error = assertThrows(ExecutionException.class, () -> await(value)).getCause();
    assertTrue(error.getMessage().contains(text), error.toString());
  }
}
