package io.holdfast;

import static io.holdfast.WithNode.PATIENCE;
import static io.holdfast.WithNode.expectReason;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.Any;
import com.google.protobuf.Timestamp;
import com.google.rpc.BadRequest;
import com.google.rpc.ErrorInfo;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.StreamObserver;
import io.holdfast.v1.DeleteJobsRequest;
import io.holdfast.v1.DeleteJobsResponse;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobEnd;
import io.holdfast.v1.JobOutcome;
import io.holdfast.v1.JobResult;
import io.holdfast.v1.ReserveRequest;
import io.holdfast.v1.ReserveResponse;
import io.holdfast.v1.WaitForJobRequest;
import io.holdfast.v1.WaitForJobResponse;
import java.io.IOException;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A scripted node gives the responses of a failover, in an exact order. */
class KeysOnTheWireTest extends HoldfastGrpc.HoldfastImplBase {
  private final Queue<Object> script = new ConcurrentLinkedQueue<>();
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private Server server;
  private Client hf;

  @BeforeEach
  void start() throws IOException {
    server = StubNode.serve(this);
    hf = Client.builder("127.0.0.1:" + server.getPort()).timeout(PATIENCE).build();
  }

  @AfterEach
  void stop() {
    hf.close();
    server.shutdownNow();
  }

  @Test
  void waitGoesOnByIdAndUsesTheKeyOnlyToFindReplacements() {
    var done = JobEnd.newBuilder().setOutcome(JobOutcome.JOB_OUTCOME_DONE)
        .setExpireTime(Timestamp.newBuilder().setSeconds(1));
    script.addAll(List.of(
        job(1, null), error(Status.Code.UNAVAILABLE, "NODE_UNAVAILABLE", ""), job(1, replaced(2)),
        job(2, replaced(0)), job(3, null), error(Status.Code.NOT_FOUND, "JOB_NOT_FOUND", ""),
        job(4, null), job(4, done)));
    await();
    assertEquals(List.of("k", "1", "1", "2", "k", "3", "k", "4"), requests);
  }

  @Test
  void jobThatLeftNeitherRecordNorKeyEndsTheWait() {
    RuntimeException gone = error(Status.Code.NOT_FOUND, "JOB_NOT_FOUND", "");
    script.addAll(List.of(job(1, null), gone, gone));
    expectReason("NO_RECORD", this::await);
  }

  @Test
  void retriedCancelKeepsItsRequestId() {
    script.add(error(Status.Code.UNKNOWN, "OUTCOME_UNKNOWN", ""));
    script.add(DeleteJobsResponse.newBuilder().addResults(JobResult.getDefaultInstance()).build());
    assertTrue(hf.cancelJobByKey("q", "k"));
    assertFalse(requests.get(0).isEmpty());
    assertEquals(List.of(requests.get(0), requests.get(0)), requests);
  }

  @Test
  void earlyRejectionDoesNotDenyAnEarlierAttempt() {
    assertFalse(isKnownAfterRetry(Status.Code.PERMISSION_DENIED, "NOT_PERMITTED", ""));
    assertFalse(isKnownAfterRetry(Status.Code.FAILED_PRECONDITION, "FEATURE_LEVEL_TOO_LOW", ""));
    assertFalse(isKnownAfterRetry(Status.Code.INVALID_ARGUMENT, "INVALID_FIELD", "jobs[0].body"));
    assertTrue(isKnownAfterRetry(Status.Code.INVALID_ARGUMENT, "INVALID_FIELD", "queue"));
  }

  @Test
  void reserveStartsOverIfItsLostJobsAreGone() {
    script.add(error(Status.Code.UNKNOWN, "OUTCOME_UNKNOWN", ""));
    script.add(ReserveResponse.newBuilder().setReplayed(true).build());
    script.add(
        ReserveResponse.newBuilder().addJobs(io.holdfast.v1.Job.newBuilder().setId(2)).build());
    assertEquals(2, hf.queue("q", String.class).reserve(PATIENCE).orElseThrow().id());
    assertEquals(List.of(0, 0, 2), requests.stream().map(requests::indexOf).toList());
  }

  @Override
  public void waitForJob(WaitForJobRequest request, StreamObserver<WaitForJobResponse> response) {
    boolean waits = !Times.fromProto(request.getWait()).isZero();
    requests.add(request.hasKey()
        ? request.getKey().getDedupKey() + (waits ? " with a wait" : "") : "" + request.getJobId());
    respond(response, WaitForJobResponse.class);
  }

  @Override
  public void deleteJobs(DeleteJobsRequest request, StreamObserver<DeleteJobsResponse> response) {
    requests.add(request.getRequestId());
    respond(response, DeleteJobsResponse.class);
  }

  @Override
  public void reserve(ReserveRequest request, StreamObserver<ReserveResponse> response) {
    requests.add(request.getRequestId());
    respond(response, ReserveResponse.class);
  }

  private <R> void respond(StreamObserver<R> response, Class<R> type) {
    Object next = script.remove();
    if (next instanceof RuntimeException error) {
      response.onError(error);
    } else {
      response.onNext(type.cast(next));
      response.onCompleted();
    }
  }

  private boolean isKnownAfterRetry(Status.Code code, String reason, String field) {
    script.add(error(Status.Code.UNKNOWN, "OUTCOME_UNKNOWN", ""));
    script.add(error(code, reason, field));
    return expectReason(reason, () -> hf.cancelJobByKey("q", "k")).outcomeKnown();
  }

  private void await() {
    Futures.await(hf.resultByKey("q", "k", String.class, PATIENCE));
  }

  private static WaitForJobResponse job(long id, JobEnd.Builder end) {
    var job = io.holdfast.v1.Job.newBuilder().setId(id);
    return WaitForJobResponse.newBuilder().setJob(end == null ? job : job.setEnd(end)).build();
  }

  private static JobEnd.Builder replaced(long successor) {
    return JobEnd.newBuilder()
        .setOutcome(JobOutcome.JOB_OUTCOME_REPLACED).setSuccessorJobId(successor);
  }

  private static RuntimeException error(Status.Code code, String reason, String field) {
    var info = ErrorInfo.newBuilder().setDomain("holdfast").setReason(reason);
    var violation = BadRequest.FieldViolation.newBuilder().setField(field);
    return StatusProto.toStatusRuntimeException(com.google.rpc.Status.newBuilder()
        .setCode(code.value())
        .addDetails(Any.pack(info.build()))
        .addDetails(Any.pack(BadRequest.newBuilder().addFieldViolations(violation).build()))
        .build());
  }
}
