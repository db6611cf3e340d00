package io.holdfast;

import holdfast.push.v1.DeletePushRequest;
import holdfast.push.v1.GetPushRequest;
import holdfast.push.v1.PushGrpc;
import io.holdfast.manage.v1.TaskAction;
import io.holdfast.manage.v1.TaskSpec;
import io.holdfast.v1.DeleteQueueRequest;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.KickFrom;
import io.holdfast.v1.KickRequest;
import io.holdfast.v1.PauseQueueRequest;
import io.holdfast.v1.PurgeQueueRequest;
import io.holdfast.v1.ResumeQueueRequest;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Reads and controls one queue; see {@link Client#queue(String)}. Thread-safe, and cheap to make.
 *
 * <p>Calls throw a {@link HoldfastException}, with QUEUE_NOT_FOUND if they need a queue that is
 * missing. Reads need the permission inspect, and changes need manage.
 */
public sealed class JobQueue permits TypedQueue {
  final Client client;
  private final String name;

  JobQueue(Client client, String name) {
    this.client = client;
    this.name = Checks.nonEmpty(name, "queue");
  }

  /** Returns the queue's name. */
  public String name() {
    return name;
  }

  /** Returns the queue's counts and main options. */
  public QueueInfo info() {
    return QueueInfo.of(client.getQueue(name));
  }

  /** Stops handing out jobs until {@link #resume}. It creates a missing queue. */
  public void pause() {
    pause(PauseQueueRequest.newBuilder());
  }

  /** Pauses the queue for this long, in place of any earlier pause. */
  public void pause(Duration length) {
    var span = Times.toProto(Checks.timeout(length, "length"));
    pause(PauseQueueRequest.newBuilder().setDuration(span));
  }

  /** Ends a pause, and the holds that handlers have set. */
  public void resume() {
    client.call(HoldfastGrpc.getResumeQueueMethod(),
        ResumeQueueRequest.newBuilder().setQueue(name).build());
  }

  /**
   * Makes buried jobs ready, and returns how many. A job stays buried if an unfinished one has its
   * dedup key; see the guard kick_doubles_job.
   */
  public long kick(int maxJobs) {
    return kick(maxJobs, KickFrom.KICK_FROM_BURIED);
  }

  /** Makes delayed jobs ready, and returns how many. */
  public long kickDelayed(int maxJobs) {
    return kick(maxJobs, KickFrom.KICK_FROM_DELAYED);
  }

  /** Deletes all jobs, and returns how many. The queue's options and records stay. */
  public long purge() {
    return purge(PurgeQueueRequest.newBuilder());
  }

  /** Deletes the jobs in these states, and returns how many. FINISHED deletes the records. */
  public long purge(JobInfo.State state, JobInfo.State... more) {
    var request = PurgeQueueRequest.newBuilder();
    Stream.concat(Stream.of(state), Stream.of(Checks.present(more, "state")))
        .forEach(one -> request.addStates(Checks.present(one, "state").toProto()));
    return purge(request);
  }

  /** Deletes the queue with its options and jobs. Returns how many jobs it had. */
  public long delete() {
    var request = DeleteQueueRequest.newBuilder().setName(name).build();
    return client.call(HoldfastGrpc.getDeleteQueueMethod(), request).getDeletedJobs();
  }

  /**
   * Starts to move jobs to another queue, where they get new ids and have no failures. Like the
   * other tasks, it returns at once; see {@link Client#waitForTask(Task, Duration)}.
   */
  public Task moveJobs(String target, JobQuery query) {
    return client.tasks.start(spec(TaskAction.TASK_ACTION_MOVE, query)
        .setTargetQueue(Checks.nonEmpty(target, "target")));
  }

  /** Starts to move dead letters back to the queues that they came from. It skips other jobs. */
  public Task sendBackJobs(JobQuery query) {
    return client.tasks.start(spec(TaskAction.TASK_ACTION_MOVE, query).setToOrigin(true));
  }

  /** Starts to make buried or delayed jobs ready. */
  public Task retryJobs(JobQuery query) {
    return client.tasks.start(spec(TaskAction.TASK_ACTION_RETRY, query));
  }

  /** Starts to delete jobs. It skips those that a worker takes first. */
  public Task deleteMatchingJobs(JobQuery query) {
    return client.tasks.start(spec(TaskAction.TASK_ACTION_DELETE, query));
  }

  /**
   * Turns pushing on, or changes some of its settings, and creates a missing queue. A repeat
   * changes nothing. Also needs the permission work. The result has the secrets.
   */
  public PushInfo updatePush(Consumer<PushChange> change) {
    var changed = new PushChange();
    Checks.present(change, "change").accept(changed);
    var response = client.call(PushGrpc.getUpdatePushMethod(), changed.request(name));
    return PushInfo.of(response.getSettings());
  }

  /** Returns how the queue pushes, if it does. Secrets, headers and credentials are hidden. */
  public Optional<PushInfo> getPush() {
    return readPush(false);
  }

  /** Returns the same with nothing hidden. Needs the permission manage. */
  public Optional<PushInfo> getPushWithSecrets() {
    return readPush(true);
  }

  /** Turns pushing off, and forgets its settings and secrets. The jobs stay. */
  public void deletePush() {
    client.call(
        PushGrpc.getDeletePushMethod(), DeletePushRequest.newBuilder().setQueue(name).build());
  }

  @Override
  public String toString() {
    return name;
  }

  private void pause(PauseQueueRequest.Builder request) {
    client.call(
        HoldfastGrpc.getPauseQueueMethod(), request.setQueue(name).setAllowMissing(true).build());
  }

  /** Works in steps, because only a kick of up to 1,000 jobs is safe to retry. */
  private long kick(int maxJobs, KickFrom from) {
    Checks.range(maxJobs, 1, Integer.MAX_VALUE, "maxJobs");
    var request = KickRequest.newBuilder().setQueue(name).setFrom(from);
    long total = 0;
    long kicked;
    do {
      request.setMaxJobs((int) Math.min(maxJobs - total, ServerLimits.ITEMS_MAX));
      kicked = kickOnce(request.build(), total > 0);
      total += kicked;
    } while (kicked == request.getMaxJobs() && total < maxJobs);
    return total;
  }

  /** An error would hide that earlier steps have kicked jobs, so a guard then only logs. */
  private long kickOnce(KickRequest request, boolean hasKicked) {
    try {
      return client.call(HoldfastGrpc.getKickMethod(), request).getKickedJobs();
    } catch (HoldfastException error) {
      if (!hasKicked || !error.is(ErrorReason.WARNING_REJECTED)) {
        throw error;
      }
      client.calls.warnings.log(WarningKind.KICK_DOUBLES_JOB, name, "The other jobs stay buried.");
      return 0;
    }
  }

  private long purge(PurgeQueueRequest.Builder request) {
    return client.call(HoldfastGrpc.getPurgeQueueMethod(), request.setQueue(name).build())
        .getDeletedJobs();
  }

  private TaskSpec.Builder spec(TaskAction action, JobQuery query) {
    return Checks.present(query, "query").spec.toBuilder().setAction(action).setQueue(name);
  }

  private Optional<PushInfo> readPush(boolean showSecrets) {
    var request = GetPushRequest.newBuilder().setQueue(name).setShowSecrets(showSecrets).build();
    var response = client.call(PushGrpc.getGetPushMethod(), request);
    return response.hasSettings()
        ? Optional.of(PushInfo.of(response.getSettings())) : Optional.empty();
  }
}
