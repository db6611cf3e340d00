package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.FailureRecord;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobState;
import io.holdfast.v1.KickJobsRequest;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;

/** Gives each test a node with a test clock, and a job in the queue "root". */
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
abstract class WithWorkflow {
  static final Duration DAYS = Duration.ofDays(3);

  final List<String> ran = new CopyOnWriteArrayList<>();
  volatile boolean broken = true;
  TemporaryNode node;
  Client hf;
  long root;

  @BeforeEach
  void start() throws IOException {
    node = TemporaryNode.startWithClock();
    hf = node.client();
    root = hf.enqueue("root", NewJob.of("a").keepFinished(Duration.ofDays(30))).id();
  }

  @AfterEach
  void stop() {
    node.close();
  }

  /** The queue "upper" fails for data that begins with "bad", for as long as it is broken. */
  WorkerBuilder worker(ReturningHandler<String> handler) {
    return Worker.builder(hf).concurrency(1).maxAttempts(1).on("root", String.class, handler)
        .on("upper", String.class, job -> {
          ran.add(job.data());
          if (broken && job.data().startsWith("bad")) {
            throw new IOException("no " + job.data());
          }
          return job.data().toUpperCase();
        });
  }

  DrainResult drain(WorkerBuilder worker) {
    return node.drain(worker.build(), new DrainOptions().timeout(WithNode.PATIENCE));
  }

  DrainResult drain(ReturningHandler<String> handler) {
    return drain(worker(handler));
  }

  Object result() {
    return Futures.await(hf.result(root, Object.class, Duration.ofSeconds(5)));
  }

  FailureRecord expectBuried(String text) {
    var job = hf.getJob(root, String.class).info();
    assertEquals(JobState.JOB_STATE_BURIED, job.getState());
    FailureRecord last = job.getFailureRecords(job.getFailureRecordsCount() - 1);
    assertTrue(last.getMessage().contains(text), last.getMessage());
    return last;
  }

  void kick(long id) {
    hf.call(HoldfastGrpc.getKickJobsMethod(), KickJobsRequest.newBuilder().addJobIds(id).build());
  }

  List<String> steps(StepKind kind) {
    return hf.listSteps(root).stream().filter(row -> row.getKind() == kind).map(Step::getName)
        .toList();
  }

  static Handle<String> upper(Job<?> job, Object data) {
    return job.call("upper", data, String.class);
  }
}
