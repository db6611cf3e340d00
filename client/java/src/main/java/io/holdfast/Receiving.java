package io.holdfast;

import io.holdfast.StepRows.Position;
import io.holdfast.v1.Step;
import java.util.List;

/** One use of {@link Job#receive}. */
final class Receiving extends Awaitable {
  final String wanted;

  private boolean settled; // It has its message, or has timed out.
  private Inbox.Item message;

  Receiving(StepRows rows, String name, String wanted) {
    super(rows, name);
    this.wanted = wanted;
  }

  @Override
  Position endedAt() {
    Inbox.Item found = settled ? message : rows.inbox.match(this);
    return found != null ? found.at : timeout == null ? null : timeout.endedAt();
  }

  @Override
  List<Step> deliver() {
    if (!settled) {
      message = rows.inbox.match(this);
      settled = true;
      withdraw();
    }
    if (message == null) {
      return timeout.deliver();
    }
    message.taken = true;
    return List.of(message.row);
  }

  @Override
  void start(Outgoing out) {
    if (timeout != null) {
      timeout.keepIf(!cancelled && !settled, out);
    }
  }

  @Override
  void needs(Outgoing out) {
    out.wakeAfter(1);
    out.messages.add(wanted);
    if (timeout != null) {
      timeout.needs(out);
    }
  }

  @Override
  void ask() {
    rows.inbox.asked.add(wanted);
    if (!settled && !dropped && !cancelled) {
      rows.inbox.line.add(this);
    }
  }

  @Override
  void withdraw() {
    rows.inbox.line.remove(this);
    if (dropped && message != null) {
      message.taken = false;
    }
  }
}
