package io.holdfast;

import io.holdfast.StepRows.Position;
import io.holdfast.v1.Child;
import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.lang.reflect.Type;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Makes the handles of one run, and races them. Thread-safe. A null name is an automatic one. */
final class Handles {

  private final Workflow workflow;
  private final StepRows rows;

  Handles(Workflow workflow) {
    this.workflow = workflow;
    rows = workflow.rows;
  }

  <R> Handle<R> call(ChildCall<R> call, Object data) {
    Checks.that(Checks.present(call, "call").window == 0, "only a map can have a concurrency");
    boolean isFinished;
    synchronized (workflow) {
      isFinished = call.name != null && rows.get(call.name + rows.round()).end != null;
    }
    Child.Builder child = isFinished
        ? Child.newBuilder().setQueue(call.queue) : Children.of(workflow.job, call, data);
    return new Handle<>(workflow, add(call, List.of(child), false),
        ends -> StepRun.decode(workflow.job, ends.get(0), call.type));
  }

  /** The key may be null. */
  <I, R> Handle<List<R>> map(ChildCall<R> call, Iterable<I> all, Function<? super I, String> key) {
    Checks.that(Checks.present(call, "call").limit == null, "a map cannot have a timeout");
    var items = new ArrayList<I>();
    Checks.present(all, "items").forEach(items::add);
    var children = new ArrayList<Child.Builder>();
    for (I item : items) {
      Child.Builder child = Children.of(workflow.job, call, item);
      child.setStep("[" + (key == null ? children.size() : key.apply(item)) + "]");
      if (key != null) {
        child.clearDigest();
      } else if (call.name != null) {
        child.setDigest(Children.digest(child.getJob(), item) + "/" + items.size());
      }
      children.add(child);
    }
    return new Handle<>(workflow, add(call, children, key == null && call.name != null),
        ends -> ends.stream().map(end -> StepRun.<R>decode(workflow.job, end, call.type)).toList());
  }

  Handle<Void> timer(Step.Builder plan, String name) {
    boolean isSleep = plan.getKind() == StepKind.STEP_KIND_SLEEP;
    synchronized (workflow) {
      String unique = workflow.begin(name, isSleep ? "sleep" : "timer");
      var timer = new Timing(rows, plan.setName(unique).build());
      workflow.events.add(timer);
      return new Handle<>(workflow, timer, none -> null);
    }
  }

  /** The timeout may be null. */
  <R> Handle<R> receive(String message, Type type, Duration timeout) {
    Checks.present(type, "type");
    String automatic = cut("receive:" + StepNames.check(message));
    synchronized (workflow) {
      String name = workflow.begin(null, automatic);
      var receive = new Receiving(rows, name, message);
      receive.timeout = timeout(name, timeout);
      receive.ask();
      workflow.events.add(receive);
      return new Handle<>(workflow, receive,
          found -> StepRun.decode(workflow.job, found.get(0), type));
    }
  }

  Handle<?> first(String wanted, List<Handle<?>> handles) {
    CompletableFuture<Void> gate;
    synchronized (workflow) {
      String name = workflow.begin(wanted, "first");
      List<Handle<?>> runners = runners(name, handles);
      Handle<?> winner = null;
      for (Handle<?> one : runners) {
        Position at = one.event.endedAt();
        if (at != null && (winner == null || at.isBefore(winner.event.endedAt()))) {
          winner = one;
        }
      }
      if (winner != null) {
        win(name, winner.event, handles);
        return winner;
      }
      gate = workflow.block(runners.stream().map(one -> one.event).toList());
    }
    throw workflow.unwindAfter(gate);
  }

  /** Returns the stored winner, or else all that can win. */
  private List<Handle<?>> runners(String name, List<Handle<?>> handles) {
    Checks.that(handles.stream().allMatch(one -> one.workflow == workflow),
        "the handles of first must belong to this run of the job");
    var runners = new ArrayList<>(handles);
    runners.removeIf(one -> one.event.isVoid());
    Checks.that(!runners.isEmpty(), "first needs a handle that is not cancelled");
    runners.forEach(one -> one.event.ask());
    Step choice = rows.get(name).end;
    runners.removeIf(one -> choice != null && !one.event.name.equals(StepRows.text(choice)));
    if (runners.isEmpty()) {
      throw workflow.fail(new IllegalStateException("\"" + StepRows.text(choice) + "\" has won \""
          + name + "\" in an earlier run, but is no longer among its handles. Give each handle a "
          + "name that stays the same"));
    }
    return runners;
  }

  private void win(String race, Awaitable winner, List<Handle<?>> handles) {
    winner.deliver();
    winner.delivered = true;
    winner.won.add(race);
    handles.stream().map(one -> one.event).filter(event -> event != winner).forEach(loser -> {
      loser.lost = true;
      loser.withdraw();
    });
    if (rows.get(race).end == null) {
      rows.pend(StepRows.row(
          StepKind.STEP_KIND_CHOICE, race, ResultFormat.RESULT_FORMAT_TEXT, winner.name));
    }
  }

  /** Each child's step has the part of its name that follows the call's. */
  private Calling add(ChildCall<?> call, List<Child.Builder> children, boolean isNamedList) {
    synchronized (workflow) {
      int before = workflow.names.size();
      var calling = new Calling(rows, workflow.begin(call.name, cut(call.queue)), call.window);
      try {
        for (Child.Builder child : children) {
          boolean isExplicit = call.name != null || child.getDigest().isEmpty();
          String name = child.getStep().isEmpty()
              ? calling.name : workflow.claim(calling.name + child.getStep(), isExplicit);
          workflow.life.passPath(child.getJobBuilder(), name);
          calling.children.add(match(child.setStep(name + rows.round()), isExplicit));
        }
        calling.timeout = timeout(calling.name + rows.round(), call.limit);
      } catch (IllegalArgumentException tooLong) {
        workflow.names.keepFirst(before);
        throw tooLong;
      }
      if (isNamedList) {
        checkList(calling);
      }
      workflow.events.add(calling);
      return calling;
    }
  }

  private Child match(Child.Builder child, boolean mayChange) {
    Step sent = rows.get(child.getStep()).call;
    if (sent == null) {
      return child.build();
    } else if (!mayChange && !sent.getDigest().isEmpty()
        && !hash(sent.getDigest()).equals(child.getDigest())) {
      throw workflow.fail(new IllegalStateException("the step \"" + child.getStep() + "\" has "
          + "other data than in an earlier run. Code outside steps must give the same data each "
          + "time: move what changes into job.step, or give each call its own distinct name with "
          + "ChildCall.named"));
    }
    return child.setQueue(sent.getQueue()).setResend(true).build();
  }

  /** Fails if the results of a named map would go to the wrong items. */
  private void checkList(Calling map) {
    var gone = new HashSet<String>();
    var come = new HashSet<String>();
    for (Child child : map.children) {
      String old = hash(storedDigest(child.getStep()));
      if (!old.equals(hash(child.getDigest()))) {
        gone.add(old);
        come.add(hash(child.getDigest()));
      }
    }
    gone.remove("");
    String first = storedDigest(map.name + "[0]" + rows.round());
    boolean shifted = first.contains("/") && !first.endsWith("/" + map.children.size())
        || !Collections.disjoint(gone, come);
    if (shifted) {
      throw workflow.fail(new IllegalStateException("the list of the map \"" + map.name + "\" has "
          + "another length or order than in an earlier run. Build the list in job.step, or give "
          + "job.map a function for each item's key"));
    } else if (!gone.isEmpty()) {
      workflow.warn(WarningKind.MAP_DATA_CHANGED, map.name, "has changed");
    }
  }

  private String storedDigest(String step) {
    return rows.get(step).call == null ? "" : rows.get(step).call.getDigest();
  }

  /** A digest is HASH or, in a named map, HASH/LENGTH. */
  private static String hash(String digest) {
    return digest.split("/", 2)[0];
  }

  private Timing timeout(String name, Duration limit) {
    return limit == null ? null : new Timing(rows,
        Timing.after(limit).setName(workflow.claim(name + Rules.TIMEOUT_SUFFIX, true)).build());
  }

  private static String cut(String name) {
    var rest = CharBuffer.wrap(name);
    StandardCharsets.UTF_8.newEncoder()
        .encode(rest, ByteBuffer.allocate(Rules.AUTOMATIC_NAME_BYTES_MAX), true);
    return name.substring(0, rest.position());
  }
}
