package io.holdfast;

import com.google.protobuf.Descriptors.FieldDescriptor;
import io.holdfast.v1.CancelMode;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.GetQueueDefaultsRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.Queue;
import io.holdfast.v1.QueueDefaults;
import io.holdfast.v1.UpdateQueueRequest;
import java.util.Map;
import java.util.function.Consumer;

/** Saves only the options that a function changes; see {@link Client#updateQueue}. */
record QueueUpdates(Client client) {
  private static final int LABEL_ATTEMPTS_MAX = 100;

  Queue update(String name, Consumer<Queue.Builder> change, TtlChange ttl) {
    Queue before = queueOrDefaults(name);
    Queue.Builder after = before.toBuilder();
    change.accept(after);
    if (after.getCancelMode() == CancelMode.CANCEL_MODE_AUTO) {
      after.clearCancelMode(); // As the server reports it. An older one knows only this form.
    }
    Queue changed = after.build();
    var request = UpdateQueueRequest.newBuilder().setQueue(Queue.newBuilder().setName(name))
        .setRetroactiveTtl(ttl == TtlChange.RETROACTIVE);
    for (FieldDescriptor field : Queue.getDescriptor().getFields()) {
      if (!changed.getField(field).equals(before.getField(field))) {
        request.getUpdateMaskBuilder().addPaths(field.getName());
        if (field.isRepeated() || changed.hasField(field)) {
          request.getQueueBuilder().setField(field, changed.getField(field));
        }
      }
    }
    return changed.getLabelsMap().equals(before.getLabelsMap())
        ? client.call(HoldfastGrpc.getUpdateQueueMethod(), request.build())
        : updateWithLabels(request, before, changed.getLabelsMap());
  }

  /** The server replaces all labels, so this applies the difference to a known revision. */
  private Queue updateWithLabels(
      UpdateQueueRequest.Builder request, Queue before, Map<String, String> wanted) {
    Map<String, String> old = before.getLabelsMap();
    Queue current = before;
    for (int attempt = 1; ; attempt++) {
      if (current.getRevision() == 0) {
        // A missing queue has no revision to expect.
        current = create(before.getName());
      }
      Queue.Builder queue = request.getQueueBuilder();
      queue.clearLabels().putAllLabels(current.getLabelsMap());
      old.keySet().stream().filter(key -> !wanted.containsKey(key)).forEach(queue::removeLabels);
      wanted.forEach((key, value) -> {
        if (!value.equals(old.get(key))) {
          queue.putLabels(key, value);
        }
      });
      request.setExpectedRevision(current.getRevision());
      try {
        return client.call(HoldfastGrpc.getUpdateQueueMethod(), request.build());
      } catch (HoldfastException error) {
        if (!error.is(ErrorReason.QUEUE_CHANGED) || attempt == LABEL_ATTEMPTS_MAX) {
          throw error;
        }
      }
      current = queueOrDefaults(before.getName());
    }
  }

  private Queue create(String name) {
    var request = UpdateQueueRequest.newBuilder().setQueue(Queue.newBuilder().setName(name));
    return client.call(HoldfastGrpc.getUpdateQueueMethod(), request.build());
  }

  private Queue queueOrDefaults(String name) {
    try {
      return client.getQueue(name);
    } catch (HoldfastException error) {
      if (!error.is(ErrorReason.QUEUE_NOT_FOUND)) {
        throw error;
      }
      QueueDefaults defaults = client.call(
          HoldfastGrpc.getGetQueueDefaultsMethod(), GetQueueDefaultsRequest.getDefaultInstance());
      return Queue.newBuilder().setName(name).setRetryPolicy(defaults.getRetryPolicy()).build();
    }
  }
}
