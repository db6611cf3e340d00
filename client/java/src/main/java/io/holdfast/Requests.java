package io.holdfast;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import holdfast.push.v1.RotatePushSecretRequest;
import holdfast.push.v1.RotateSubscriberSecretRequest;
import io.grpc.MethodDescriptor;
import io.holdfast.v1.AddStepsRequest;
import io.holdfast.v1.BuryRequest;
import io.holdfast.v1.ClusterGrpc;
import io.holdfast.v1.CompleteRequest;
import io.holdfast.v1.DeleteRequest;
import io.holdfast.v1.EnqueuePendingRequest;
import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.GetClusterRequest;
import io.holdfast.v1.KickRequest;
import io.holdfast.v1.Lease;
import io.holdfast.v1.PendingAction;
import io.holdfast.v1.ReleaseRequest;
import io.holdfast.v1.SettlePendingRequest;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;

/** Reads and sets the fields that many kinds of request share. */
final class Requests {
  private static final int KICKS_WITH_ID_MAX = 1000;
  private static final int OVERLAPPING_BYTES_MAX = 1 << 20;
  private static final Set<Class<?>> OVERLAPPING = Set.of(
      EnqueueRequest.class, EnqueuePendingRequest.class, SettlePendingRequest.class,
      DeleteRequest.class, ReleaseRequest.class, BuryRequest.class, CompleteRequest.class,
      AddStepsRequest.class);

  private Requests() {}

  static FieldDescriptor field(Message message, String name) {
    return message.getDescriptorForType().findFieldByName(name);
  }

  /** Returns a copy with the field set, or the request itself if it has no such field. */
  @SuppressWarnings("unchecked") // A message's builder builds the same class.
  static <Q extends Message> Q with(Q request, String name, Object value) {
    FieldDescriptor field = field(request, name);
    return field == null ? request : (Q) request.toBuilder().setField(field, value).build();
  }

  /**
   * Adds a request id that outlives the retries, unless the caller has chosen one, and returns the
   * future of {@code send}. Once that has ended, a later call may release the id.
   */
  @SuppressWarnings("unchecked") // A message's builder builds the same class.
  static <Q extends Message, R> CompletableFuture<R> sendWithId(
      Q request, Duration timeout, Function<Q, CompletableFuture<R>> send) {
    FieldDescriptor id = field(request, "request_id");
    if (id == null || request.hasField(id) || isLargeKick(request)) {
      return send.apply(request);
    }
    Message.Builder identified = request.toBuilder();
    FieldDescriptor lifetime = field(request, "request_id_lifetime");
    if (lifetime != null && !request.hasField(lifetime)) {
      long seconds = Math.min(2 * timeout.toSeconds() + 30, 300);
      identified.setField(lifetime, Times.toProto(Duration.ofSeconds(seconds)));
    }
    FieldDescriptor inSlot = field(request, "request_id_in_slot");
    if (inSlot == null || isInSeries(request)) {
      return send.apply((Q) identified.setField(id, UUID.randomUUID().toString()).build());
    }
    RequestSlot slot = RequestSlot.take();
    CompletableFuture<R> sent =
        send.apply((Q) identified.setField(id, slot.nextId()).setField(inSlot, true).build());
    sent.whenComplete((response, thrown) -> slot.free());
    return sent;
  }

  /** Returns whether a repeat is safe although the first attempt may have been executed. */
  static boolean isRepeatable(MethodDescriptor<?, ?> method, Message request) {
    if (ClusterGrpc.SERVICE_NAME.equals(method.getServiceName())) {
      return request instanceof GetClusterRequest;
    }
    return !isLargeKick(request) && !(request instanceof RotatePushSecretRequest)
        && !(request instanceof RotateSubscriberSecretRequest);
  }

  /**
   * Returns whether two copies may be open at once. That takes an enqueue or a settlement with a
   * request id. A large request may just be slow to send, and a copy would slow it further.
   */
  static boolean mayOverlap(Message request) {
    return OVERLAPPING.contains(request.getClass())
        && request.hasField(field(request, "request_id"))
        && !(request instanceof SettlePendingRequest settle
            && settle.getAction() == PendingAction.PENDING_ACTION_RENEW)
        && isSmall(request);
  }

  static boolean isSmall(Message request) {
    return request.getSerializedSize() <= OVERLAPPING_BYTES_MAX;
  }

  /** Returns how long the server may hold its answer back on purpose. */
  static Duration waitOf(Message request) {
    FieldDescriptor wait = field(request, "wait");
    return wait != null && request.getField(wait) instanceof com.google.protobuf.Duration span
        ? Times.clamp(Times.fromProto(span), Duration.ZERO, Times.LONGEST)
        : Duration.ZERO;
  }

  /** Returns the size of the body in an enqueue of one job, and otherwise 0. */
  static int loneBodyBytes(Message request) {
    if (request instanceof EnqueuePendingRequest pending && pending.getJobsCount() == 1) {
      return pending.getJobs(0).getBody().size();
    }
    return request instanceof EnqueueRequest enqueue && enqueue.getJobsCount() == 1
        ? enqueue.getJobs(0).getBody().size() : 0;
  }

  static Stream<Lease> leases(Message request) {
    if (request instanceof CompleteRequest complete) {
      return Stream.of(complete.getLease());
    } else if (request instanceof AddStepsRequest add) {
      return Stream.of(add.getLease());
    }
    FieldDescriptor leases = field(request, "leases");
    return leases == null
        ? Stream.empty() : ((List<?>) request.getField(leases)).stream().map(Lease.class::cast);
  }

  private static boolean isInSeries(Message request) {
    return request instanceof EnqueueRequest enqueue && enqueue.getRequestSequence() != 0;
  }

  private static boolean isLargeKick(Message request) {
    return request instanceof KickRequest kick && kick.getMaxJobs() > KICKS_WITH_ID_MAX;
  }
}
