package io.holdfast;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Some items of a bulk enqueue have failed. The reason is that of the first one. */
public final class BulkEnqueueException extends HoldfastException {
  private static final long serialVersionUID = 1;

  private final transient Map<Integer, Enqueued> added;
  private final transient Map<Integer, HoldfastException> errors;

  private BulkEnqueueException(
      Map<Integer, Enqueued> added, Map<Integer, HoldfastException> errors) {
    super(
        errors.size() + " of " + (added.size() + errors.size()) + " items failed, the first with: ",
        errors.values().iterator().next()
            .withOutcomeKnown(errors.values().stream().allMatch(HoldfastException::outcomeKnown)));
    this.added = Collections.unmodifiableMap(added);
    this.errors = Collections.unmodifiableMap(errors);
  }

  /** Waits for all answers, and throws this exception if any of them is an error. */
  static List<Enqueued> awaitAll(List<CompletableFuture<Enqueued>> answers) {
    var added = new LinkedHashMap<Integer, Enqueued>();
    var errors = new LinkedHashMap<Integer, HoldfastException>();
    for (int i = 0; i < answers.size(); i++) {
      try {
        added.put(i, Futures.await(answers.get(i)));
      } catch (HoldfastException error) {
        errors.put(i, error);
      }
    }
    if (!errors.isEmpty()) {
      throw new BulkEnqueueException(added, errors);
    }
    return List.copyOf(added.values());
  }

  /** Returns the items that were accepted, by their index. */
  public Map<Integer, Enqueued> added() {
    return added;
  }

  /** Returns the errors of the other items, by their index. */
  public Map<Integer, HoldfastException> errors() {
    return errors;
  }
}
