package io.holdfast;

import com.google.protobuf.Message;
import holdfast.push.v1.DeleteSubscriberRequest;
import holdfast.push.v1.PutSubscriberRequest;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.holdfast.manage.v1.StartTaskRequest;
import io.holdfast.v1.AddStepsRequest;
import io.holdfast.v1.AdminGrpc;
import io.holdfast.v1.DeleteJobsRequest;
import io.holdfast.v1.EnqueuePendingRequest;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.FinishJobRequest;
import io.holdfast.v1.GetNodeInfoRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.ListJobsRequest;
import io.holdfast.v1.ListStepsRequest;
import io.holdfast.v1.PeekRequest;
import io.holdfast.v1.SendMessageRequest;
import io.holdfast.v1.UpdateGroupRequest;
import io.holdfast.v1.WaitForJobRequest;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** A server ignores the fields that it does not know, so the client first checks a node's level. */
final class OldServers {
  private static final Pattern NUMBER = Pattern.compile("\\d{1,9}");
  private static final Set<String> FIRST_METHODS = Set.of(
      "GetNodeInfo", "Enqueue", "Reserve", "Delete", "Release", "Touch", "Bury", "Kick", "KickJobs",
      "Peek", "ListJobs", "DeleteJobs", "PurgeQueue", "PauseQueue", "ResumeQueue", "GetQueue",
      "UpdateQueue", "ListQueues", "DeleteQueue");

  private OldServers() {}

  /** Returns whether every release has this unary method. */
  static boolean allHave(MethodDescriptor<?, ?> method) {
    return FIRST_METHODS.contains(method.getBareMethodName());
  }

  /** Fails if the node would ignore a part of the request. */
  static CompletableFuture<Void> check(Node node, Message request, Supplier<Duration> limit) {
    int level = NewFields.levelIn(asList(request), node.knownLevel);
    if (level == 0) {
      return CompletableFuture.completedFuture(null);
    }
    return hasLevel(node, level, limit.get()).exceptionally(OldServers::hasMethod).thenCompose(
        isNew -> {
          if (!isNew) {
            throw tooOld(node, "an option of this request");
          }
          node.knownLevel = Math.max(node.knownLevel, level);
          return check(node, request, limit);
        });
  }

  /** Returns a clear error in place of one that only an old node gives, and otherwise the same. */
  static HoldfastException explain(Node node, Message request, HoldfastException error) {
    boolean unknownCall = error.code() == Status.Code.UNIMPLEMENTED;
    if (unknownCall && request instanceof UpdateGroupRequest) {
      return tooOld(node, "the overrides of a group");
    } else if (unknownCall && (request instanceof PutSubscriberRequest
        || request instanceof DeleteSubscriberRequest)) {
      return tooOld(node, "changing a single subscriber");
    } else if (unknownCall && (request instanceof AddStepsRequest
        || request instanceof ListStepsRequest || request instanceof FinishJobRequest)) {
      return tooOld(node, "workflows");
    } else if (unknownCall && request instanceof SendMessageRequest) {
      return tooOld(node, "messages");
    } else if (unknownCall && request instanceof EnqueuePendingRequest
        && !error.is(ErrorReason.FEATURE_LEVEL_TOO_LOW)) {
      return tooOld(node, "pending jobs");
    }
    return missesId(request, error.field()) ? tooOld(node, "naming a job by its dedup key") : error;
  }

  /** A task has the filter of a list. A node that ignored a part of it would change other jobs. */
  private static Message asList(Message request) {
    return request instanceof StartTaskRequest start
        ? ListJobsRequest.newBuilder().setFilter(start.getSpec().getFilter()).build() : request;
  }

  /** A node that does not know the field `key` says that the job's id is missing. */
  private static boolean missesId(Message request, String field) {
    return request instanceof PeekRequest peek && peek.hasKey() && field.equals("target")
        || request instanceof WaitForJobRequest wait && wait.hasKey() && wait.getJobId() == 0
            && field.equals("job_id")
        || request instanceof DeleteJobsRequest delete && delete.hasKey()
            && delete.getJobIdsCount() == 0 && field.equals("job_ids");
  }

  private static HoldfastException tooOld(Node node, String feature) {
    return new HoldfastException(Status.Code.UNIMPLEMENTED, "SERVER_TOO_OLD",
        node.address + " is too old for " + feature + "; upgrade it");
  }

  /** Needs no permission and no leader. Version 0.1.0 lacks WaitForJob. */
  private static CompletableFuture<Boolean> hasLevel(Node node, int level, Duration limit) {
    int[] first = NewFields.FIRST_VERSIONS.get(level);
    if (first == null) {
      var empty = WaitForJobRequest.getDefaultInstance();
      return node.call(HoldfastGrpc.getWaitForJobMethod(), empty, 0, limit, new Metadata())
          .thenApply(reply -> true);
    }
    var empty = GetNodeInfoRequest.getDefaultInstance();
    return node.call(AdminGrpc.getGetNodeInfoMethod(), empty, 0, limit, new Metadata())
        .thenApply(reply -> Arrays.compare(numbers(reply.message().getVersion()), first) >= 0);
  }

  private static int[] numbers(String version) {
    return NUMBER.matcher(version).results().mapToInt(n -> Integer.parseInt(n.group())).toArray();
  }

  private static boolean hasMethod(Throwable thrown) {
    HoldfastException error = HoldfastException.of(thrown);
    if (error.is(ErrorReason.INVALID_FIELD) || error.is(ErrorReason.NOT_PERMITTED)) {
      return true;
    } else if (error.code() == Status.Code.UNIMPLEMENTED) {
      return false;
    }
    throw error.withOutcomeKnown(true);
  }
}
