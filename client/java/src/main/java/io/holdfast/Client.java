package io.holdfast;

import com.google.protobuf.Message;
import holdfast.push.v1.DeleteSubscriberRequest;
import holdfast.push.v1.PushGrpc;
import holdfast.push.v1.PutSubscriberRequest;
import holdfast.push.v1.Subscriber;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.holdfast.v1.DeleteJobsRequest;
import io.holdfast.v1.FinishJobRequest;
import io.holdfast.v1.GetQueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobGroup;
import io.holdfast.v1.JobProgress;
import io.holdfast.v1.JobResult;
import io.holdfast.v1.JobState;
import io.holdfast.v1.JobView;
import io.holdfast.v1.KickJobsRequest;
import io.holdfast.v1.ListGroupsRequest;
import io.holdfast.v1.ListGroupsResponse;
import io.holdfast.v1.ListJobsRequest;
import io.holdfast.v1.ListJobsResponse;
import io.holdfast.v1.ListQueuesRequest;
import io.holdfast.v1.ListQueuesResponse;
import io.holdfast.v1.PeekRequest;
import io.holdfast.v1.Queue;
import io.holdfast.v1.ResumeQueueRequest;
import io.holdfast.v1.Step;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * A connection to a cluster. Thread-safe: create one for the whole program.
 *
 * <p>A call moves to another node when one fails, and is repeated with the same request id until
 * the timeout. Then it throws a {@link HoldfastException}, or its future fails with one. Data that
 * cannot be encoded causes an IllegalArgumentException at once. Data can be a {@link NewJob}.
 */
public final class Client implements AutoCloseable {
  private static final Duration KEEP_MIN = Duration.ofMinutes(5);

  final Calls calls;
  final Payloads payloads;
  final Tasks tasks;
  final Instrumentation instrumentation; // May be null.
  final Set<Worker> workers = ConcurrentHashMap.newKeySet();
  final Producer producer;

  private final Waits waits;

  Client(Calls calls, Codec codec, Instrumentation tracing, BooleanSupplier inTransaction) {
    this.calls = calls;
    payloads = new Payloads(codec, tracing == null ? Map::of : tracing::attributes);
    instrumentation = tracing;
    tasks = new Tasks(calls);
    producer = new Producer(calls, inTransaction);
    waits = new Waits(calls, payloads);
  }

  /** Starts to build a client for nodes such as "node-1:7400,node-2:7400". */
  public static ClientBuilder builder(String endpoints) {
    return new ClientBuilder(endpoints);
  }

  /**
   * Starts to build a client from the variables of the holdfast command: HOLDFAST_ENDPOINT,
   * HOLDFAST_TOKEN, HOLDFAST_TOKEN_FILE, HOLDFAST_USE_TLS, HOLDFAST_CA, HOLDFAST_CERT, HOLDFAST_KEY
   * and HOLDFAST_SERVER_NAME. The default endpoints are ports 7400 to 7402 of this machine.
   *
   * @throws IllegalArgumentException if a value is wrong, or a file is unreadable
   */
  public static ClientBuilder fromEnvironment() {
    return fromEnvironment(System.getenv());
  }

  /** Does what {@link #fromEnvironment()} does, with these variables instead of the process's. */
  public static ClientBuilder fromEnvironment(Map<String, String> variables) {
    return new Environment(Checks.present(variables, "variables")).builder();
  }

  /** Adds a job, and returns when it is on stable storage. */
  public Enqueued enqueue(String queue, Object data) {
    return Futures.await(submit(queue, data, Producer.Use.DIRECT).direct());
  }

  /**
   * Adds a job. Jobs for one queue keep the order of the calls, and share messages. This blocks
   * only while 10,000 jobs or 64 MiB are unanswered. Cancelling the future does not undo it.
   *
   * <p>Use {@code thenAcceptAsync} for a slow callback, or it delays the other futures of its
   * message.
   */
  public CompletableFuture<Enqueued> enqueueAsync(String queue, Object data) {
    return submit(queue, data, Producer.Use.CALLBACKS).forCallbacks();
  }

  /**
   * Adds a job for each item, in order. If an item cannot be encoded, none is added.
   *
   * @throws BulkEnqueueException if some items have failed. The others are added
   */
  public List<Enqueued> enqueueAll(String queue, Iterable<?> items) {
    List<Producer.Answer> answers =
        producer.submit(queue, payloads.specs(items), Producer.Use.DIRECT);
    return BulkEnqueueException.awaitAll(answers.stream().map(Producer.Answer::direct).toList());
  }

  /** Adds a job that waits for your transaction. Roll back if this fails. */
  public PendingJob enqueuePending(String queue, Object data) {
    return producer.pending.add(queue, List.of(payloads.spec(data))).get(0);
  }

  /** Adds a pending job for each item, in order. If one fails, it cancels the others. */
  public List<PendingJob> enqueueAllPending(String queue, Iterable<?> items) {
    return producer.pending.add(queue, payloads.specs(items));
  }

  /** Blocks for {@link #enqueueForResult}. */
  public <T> T enqueueAndWait(String queue, Object data, Class<T> type, Duration timeout) {
    return Futures.await(enqueueForResult(queue, data, type, timeout));
  }

  /** Adds a job for {@link #result}. Its record lasts for the timeout, and at least 5 minutes. */
  public <T> CompletableFuture<T> enqueueForResult(
      String queue, Object data, Class<T> type, Duration timeout) {
    Checks.present(type, "type");
    Duration limit = Checks.timeout(timeout, "timeout");
    NewJob job = NewJob.of(data);
    Duration own = Times.fromProto(job.options().getKeepFinished());
    Duration keep =
        Collections.max(List.of(own, Times.clamp(limit, KEEP_MIN, ServerLimits.KEEP_MAX)));
    Producer.Answer added = submit(queue, job.keepFinished(keep), Producer.Use.RESULT);
    return waits.afterEnqueue(queue, added.direct(), type, limit);
  }

  /**
   * Waits for what the job's handler returns, through retries and failovers, without a thread. The
   * job or its queue needs keepFinished. The future fails with a {@link WaitException}.
   */
  public <T> CompletableFuture<T> result(long id, Class<T> type, Duration timeout) {
    return result(id, type, timeout, null);
  }

  /** Waits for a result, and reports new progress. An exception in the listener ends the wait. */
  public <T> CompletableFuture<T> result(
      long id, Class<T> type, Duration timeout, Consumer<JobProgress> onProgress) {
    return waits.start(
        id, Checks.present(type, "type"), Checks.timeout(timeout, "timeout"), onProgress);
  }

  /**
   * Waits as {@link #result} does, for the job that has this dedup key now, or for its replacement.
   * The wait goes on if the job frees its key. It fails with JOB_NOT_FOUND if no job has the key.
   */
  public <T> CompletableFuture<T> resultByKey(
      String queue, String dedupKey, Class<T> type, Duration timeout) {
    return resultByKey(queue, dedupKey, type, timeout, null);
  }

  /** Waits for a result by dedup key, and reports new progress. */
  public <T> CompletableFuture<T> resultByKey(String queue, String dedupKey, Class<T> type,
      Duration timeout, Consumer<JobProgress> onProgress) {
    return waits.start(JobKeys.of(queue, dedupKey), Checks.present(type, "type"),
        Checks.timeout(timeout, "timeout"), onProgress);
  }

  /** Names a queue, to read or control it. This calls no node. */
  public JobQueue queue(String name) {
    return new JobQueue(this, name);
  }

  /** Names a queue and the type of its data, to add, list, reserve and handle its jobs too. */
  public <T> TypedQueue<T> queue(String name, Class<T> type) {
    return new TypedQueue<>(this, name, type);
  }

  /** Returns the queues whose names begin with the prefix, by name. The prefix "" gives all. */
  public Stream<QueueInfo> listQueues(String prefix) {
    var request = ListQueuesRequest.newBuilder().setPrefix(Checks.text(prefix, "prefix")).build();
    return list(HoldfastGrpc.getListQueuesMethod(), request, ListQueuesResponse::getQueuesList)
        .map(QueueInfo::of);
  }

  /** Names a batch of a queue. Its first add opens it. */
  public Batch batch(String queue, String name) {
    return new Batch(calls, payloads, queue, name);
  }

  /** Names a schedule of a queue, to define or control it. */
  public RecurringJob schedule(String queue, String name) {
    return new RecurringJob(this, queue, name);
  }

  /** Returns a job, or the record of a finished one. Fails with JOB_NOT_FOUND. */
  public <T> Job<T> getJob(long id, Class<T> type) {
    var request = PeekRequest.newBuilder().setJobId(id).setWithFinished(true).build();
    return view(call(HoldfastGrpc.getPeekMethod(), request).getJob(), type);
  }

  /**
   * Returns the job that has this dedup key, or its record. Fails with JOB_NOT_FOUND. Without a
   * {@link NewJob#dedupScope}, a key names its newest unfinished job even after the window.
   */
  public <T> Job<T> getJobByKey(String queue, String dedupKey, Class<T> type) {
    var request = PeekRequest.newBuilder().setKey(JobKeys.of(queue, dedupKey))
        .setWithFinished(true);
    return view(call(HoldfastGrpc.getPeekMethod(), request.build()).getJob(), type);
  }

  /** Returns a queue's jobs in one state. The stream reads further pages as it needs them. */
  public <T> Stream<Job<T>> listJobs(String queue, JobState state, Class<T> type) {
    return jobs(ListJobsRequest.newBuilder().setQueue(queue).setState(state), type);
  }

  /** Returns those of a queue's delayed jobs that wait for children, timers or messages. */
  public <T> Stream<Job<T>> listSuspendedJobs(String queue, Class<T> type) {
    var request = ListJobsRequest.newBuilder().setQueue(queue).setState(JobState.JOB_STATE_DELAYED);
    request.getFilterBuilder().setSuspended(true);
    return jobs(request, type);
  }

  /** Returns all rows of a job's steps, oldest first. Fails with JOB_NOT_FOUND. */
  public List<Step> listSteps(long id) {
    return StepRows.read(calls, id, 0);
  }

  /** Returns the child of a parent's step. Fails with JOB_NOT_FOUND unless it is in the queue. */
  public <T> Job<T> getChild(String queue, long parentId, String step, Class<T> type) {
    var request = PeekRequest.newBuilder().setKey(JobKeys.of(queue, parentId, step));
    return view(call(HoldfastGrpc.getPeekMethod(), request.build()).getJob(), type);
  }

  /** Waits as {@link #result} does, for a child that is in the queue now. */
  public <T> CompletableFuture<T> childResult(
      String queue, long parentId, String step, Class<T> type, Duration timeout) {
    return waits.start(JobKeys.of(queue, parentId, step), Checks.present(type, "type"),
        Checks.timeout(timeout, "timeout"), null);
  }

  /** Cancels the child of a parent's step, as {@link #cancelJob} does. */
  public boolean cancelChild(String queue, long parentId, String step) {
    return cancel(DeleteJobsRequest.newBuilder().setKey(JobKeys.of(queue, parentId, step)));
  }

  /**
   * Finishes a job as done without running it. The result may be null. Needs the permission work.
   * Fails with JOB_NOT_FOUND or JOB_RESERVED.
   */
  public void finishJob(long id, Object result) {
    finish(FinishJobRequest.newBuilder().setJobId(id), result);
  }

  /**
   * Finishes the child of a parent's step, such as an approval, and returns the child's id. A call
   * before the child has arrived fails with JOB_NOT_FOUND, and can be repeated.
   */
  public long finishJob(String queue, long parentId, String step, Object result) {
    return finish(FinishJobRequest.newBuilder().setKey(JobKeys.of(queue, parentId, step)), result);
  }

  /** Gives typed access to a job from {@link #call}. It takes no progress or follow-ups. */
  public <T> Job<T> view(io.holdfast.v1.Job message, Class<T> type) {
    var job = new Job<>(message, type, payloads);
    job.end();
    return job;
  }

  /**
   * Removes a job in any state and cancels its handler. Returns false if there is no such job. In a
   * queue with CANCEL_MODE_WAIT, a reserved job stays until its handler has stopped.
   */
  public boolean cancelJob(long id) {
    return cancel(DeleteJobsRequest.newBuilder().addJobIds(id));
  }

  /**
   * Cancels the job that has this dedup key, as {@link #cancelJob} does. The permission enqueue is
   * enough. A retry after a lost response never cancels a later job with the same key.
   */
  public boolean cancelJobByKey(String queue, String dedupKey) {
    return cancel(DeleteJobsRequest.newBuilder().setKey(JobKeys.of(queue, dedupKey)));
  }

  /** Makes a buried or delayed job ready. Fails with JOB_NOT_FOUND or JOB_NOT_KICKABLE. */
  public void kickJob(long id) {
    kick(KickJobsRequest.newBuilder().addJobIds(id));
  }

  /** Kicks a job, and repeats a failed step that its handler has acted on. */
  public void kickStep(long id, String step) {
    kick(KickJobsRequest.newBuilder().addJobIds(id).addSteps(Checks.nonEmpty(step, "step")));
  }

  /**
   * Sends a message to a workflow. Needs the permission enqueue. Fails with
   * JOB_NOT_FOUND or TOO_MANY_MESSAGES.
   */
  public JobMessage.Sent send(JobMessage message) {
    return Checks.present(message, "message").sendWith(this);
  }

  /**
   * Blocks until a task of a {@link JobQueue} is done, and returns its final counts. Fails with
   * TASK_FAILED, TASK_CANCELLED or WAIT_TIMEOUT. After the last one the task goes on.
   */
  public Task waitForTask(Task task, Duration timeout) {
    return waitForTask(Checks.present(task, "task").id(), timeout);
  }

  /** Waits for the task that has this id. */
  public Task waitForTask(String id, Duration timeout) {
    return tasks.await(id, Checks.timeout(timeout, "timeout"));
  }

  /** Returns a task's state and counts. Fails with TASK_NOT_FOUND. */
  public Task getTask(String id) {
    return tasks.get(id, calls.timeout);
  }

  /** Returns the latest 100 tasks, newest first. */
  public List<Task> listTasks() {
    return tasks.list();
  }

  /** Stops a task without undoing anything. A task that has ended stays as it is. */
  public Task cancelTask(String id) {
    return tasks.cancel(id);
  }

  /** Returns all of a queue's options and counts as a message; see {@link JobQueue#info}. */
  public Queue getQueue(String name) {
    var request = GetQueueRequest.newBuilder().setName(name).build();
    return call(HoldfastGrpc.getGetQueueMethod(), request);
  }

  /**
   * Passes a queue's current options to a function, and saves those that it changes. Creates the
   * queue if it is missing. Needs the permissions inspect and manage.
   *
   * <p>The function runs once. Labels that it leaves alone keep the changes that others make
   * meanwhile. Fails with QUEUE_CHANGED if 100 attempts to save labels all meet such a change.
   */
  public Queue updateQueue(String name, Consumer<Queue.Builder> change) {
    return updateQueue(name, change, TtlChange.LATER_JOBS);
  }

  /** Changes a queue's options, and chooses whether its present jobs also get its ttl. */
  public Queue updateQueue(String name, Consumer<Queue.Builder> change, TtlChange ttl) {
    return new QueueUpdates(this).update(name, change, Checks.present(ttl, "ttl"));
  }

  /**
   * Gives one group its own limits, as in {@code group -> group.maxReserved(20)}. The group need
   * not have jobs. Needs the permission manage. Fails with TOO_MANY_OVERRIDES
   * if 100,000 groups of the queue have overrides.
   */
  public JobGroup updateGroup(String queue, String group, Consumer<GroupChange> change) {
    var changed = new GroupChange();
    Checks.present(change, "change").accept(changed);
    return call(HoldfastGrpc.getUpdateGroupMethod(), changed.request(queue, group));
  }

  /** Stops handing out a group's jobs. Running jobs go on, and producers can still add jobs. */
  public JobGroup pauseGroup(String queue, String group) {
    return updateGroup(queue, group, change -> change.paused(true));
  }

  /** Ends a group's pause, and keeps its limits. Resuming the queue does not end that pause. */
  public JobGroup resumeGroup(String queue, String group) {
    return updateGroup(queue, group, change -> change.paused(false));
  }

  /** Returns a queue's groups, with their counts, overrides and waits. */
  public Stream<JobGroup> listGroups(String queue) {
    return groups(ListGroupsRequest.newBuilder().setQueue(queue));
  }

  /** Returns only the groups that have their own limits, or are paused. */
  public Stream<JobGroup> listOverriddenGroups(String queue) {
    return groups(ListGroupsRequest.newBuilder().setQueue(queue).setOnlyOverridden(true));
  }

  /**
   * Adds a subscriber to a topic, or replaces the one with the same name. The other subscribers
   * stay as they are, and a repeat changes nothing, so a service can call this at every start.
   *
   * <p>The topic is a push queue, and is created if it is missing. Needs the permissions manage and
   * work for it, and enqueue for a subscribing queue. Returns the subscriber with its name.
   */
  public Subscriber subscribe(String topic, Subscription subscription) {
    var request = PutSubscriberRequest.newBuilder()
        .setQueue(Checks.nonEmpty(topic, "topic"))
        .setSubscriber(Checks.present(subscription, "subscription").subscriber);
    return call(PushGrpc.getPutSubscriberMethod(), request.build()).getSubscriber();
  }

  /** Removes one subscriber of a topic. Returns false if there is none with this name. */
  public boolean unsubscribe(String topic, String name) {
    var request = DeleteSubscriberRequest.newBuilder()
        .setQueue(Checks.nonEmpty(topic, "topic"))
        .setName(Checks.nonEmpty(name, "name"));
    return call(PushGrpc.getDeleteSubscriberMethod(), request.build()).getDeleted();
  }

  /** Blocks for {@link #callAsync}. */
  public <Q extends Message, R> R call(MethodDescriptor<Q, R> method, Q request) {
    return Futures.await(callAsync(method, request));
  }

  /**
   * Makes any unary call of HoldfastGrpc, SchedulesGrpc, PushGrpc, ManageGrpc, AdminGrpc or
   * ClusterGrpc, with failover and a request id. The errors of single items stay in the response.
   */
  public <Q extends Message, R> CompletableFuture<R> callAsync(
      MethodDescriptor<Q, R> method, Q request) {
    Checks.that(method.getType() == MethodDescriptor.MethodType.UNARY,
        method.getBareMethodName() + " is a stream; use enqueueAsync or a Worker");
    Calls.Limits limits = Calls.Limits.of(calls.timeout, 0);
    // A node of 0.5.0 would end the pause too.
    boolean isNew = request instanceof ResumeQueueRequest resume && resume.getOnlyHolds();
    return calls.call(method, request, isNew ? limits.fromLevel(10) : limits);
  }

  /** Returns the items of all pages of a List call. The stream reads pages as it needs them. */
  public <Q extends Message, R extends Message, T> Stream<T> list(
      MethodDescriptor<Q, R> method, Q request, Function<R, List<T>> items) {
    Checks.that(Requests.field(request, "page_token") != null,
        method.getBareMethodName() + " has no pages; use call");
    UnaryOperator<R> next = page -> {
      Object token = page.getField(Requests.field(page, "next_page_token"));
      return "".equals(token) ? null : call(method, Requests.with(request, "page_token", token));
    };
    return Stream.iterate(call(method, request), Objects::nonNull, next)
        .flatMap(page -> items.apply(page).stream());
  }

  /**
   * Closes the client's workers, waits up to the timeout for unanswered jobs, and disconnects. In a
   * handler or listener, it returns at once and does this in the background.
   */
  @Override
  public void close() {
    workers.forEach(Worker::stop);
    if (workers.stream().anyMatch(Worker::ownsThread)) {
      var closer = new Thread(this::close, "holdfast-close");
      closer.setDaemon(false);
      closer.start();
      return;
    }
    workers.forEach(Worker::close);
    producer.close();
    calls.close();
  }

  private Producer.Answer submit(String queue, Object data, Producer.Use use) {
    return producer.submit(queue, List.of(payloads.spec(data)), use).get(0);
  }

  private void kick(KickJobsRequest.Builder request) {
    JobResult result = call(HoldfastGrpc.getKickJobsMethod(), request.build()).getResults(0);
    if (result.hasError()) {
      throw HoldfastException.from(result.getError());
    }
  }

  private long finish(FinishJobRequest.Builder request, Object value) {
    if (value != null) {
      request.setResult(payloads.encodeOrThrow(value));
    }
    return call(HoldfastGrpc.getFinishJobMethod(), request.build()).getJobId();
  }

  <T> Stream<Job<T>> jobs(ListJobsRequest.Builder request, Class<T> type) {
    request.setView(JobView.JOB_VIEW_FULL);
    return list(HoldfastGrpc.getListJobsMethod(), request.build(), ListJobsResponse::getJobsList)
        .map(job -> view(job, type));
  }

  private boolean cancel(DeleteJobsRequest.Builder request) {
    request.setCancelReserved(true).setKeepFinished(Times.toProto(KEEP_MIN));
    JobResult result = call(HoldfastGrpc.getDeleteJobsMethod(), request.build()).getResults(0);
    if (result.hasError() && result.getError().getCode() != Status.Code.NOT_FOUND.value()) {
      throw HoldfastException.from(result.getError());
    }
    return !result.hasError();
  }

  private Stream<JobGroup> groups(ListGroupsRequest.Builder request) {
    return list(
        HoldfastGrpc.getListGroupsMethod(), request.build(), ListGroupsResponse::getGroupsList);
  }
}
