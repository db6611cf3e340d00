package io.holdfast;

import com.fasterxml.jackson.core.type.TypeReference;
import io.holdfast.v1.FollowUp;
import io.holdfast.v1.JobProgress;
import io.holdfast.v1.TypedAttribute;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A job whose data has the type T. Thread-safe. */
public final class Job<T> {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final int FOLLOW_UP_BYTES_MAX = 15 << 20; // Every server takes 16 MiB.

  /** The newest progress that has not been sent. */
  final AtomicReference<JobProgress> unsentProgress = new AtomicReference<>();
  /** Runs when unsentProgress is no longer null. */
  volatile Runnable onProgress = () -> {};
  volatile JobProgress lastProgress = JobProgress.getDefaultInstance();
  volatile LogTail logTail = LogTail.UNUSED;
  /** Whether its handler takes many jobs. Only then are the next three fields used. */
  boolean amongMany;
  volatile Object result;
  /** Takes precedence over the outcome of the whole call. */
  volatile Outcome ownOutcome;
  /** Whether fail got anything but a skip, even if that did not count. */
  volatile boolean failed;
  volatile boolean cancelled;
  volatile boolean cancelRequested;

  private final io.holdfast.v1.Job message;
  private final Class<T> type;
  private final Payloads payloads;
  private final List<FollowUp> followUps = new ArrayList<>();
  private long followUpBytes;
  private boolean ended;
  private T data;

  Job(io.holdfast.v1.Job message, Class<T> type, Payloads payloads) {
    this.message = message;
    this.type = type;
    this.payloads = payloads;
  }

  /** Decodes the body at the first call. Throws IllegalArgumentException if it does not fit. */
  public synchronized T data() {
    if (data == null) {
      data = payloads.decode(message.getBody(), type);
    }
    return data;
  }

  /** Decodes the body as a generic type, such as a list of records. */
  public <D> D dataAs(TypeReference<D> generic) {
    return payloads.decode(message.getBody(), generic.getType());
  }

  /** Returns the id, which stays the same in all attempts. */
  public long id() {
    return message.getId();
  }

  /** Returns the name of the job's queue. */
  public String queue() {
    return message.getQueue();
  }

  /** Returns how often the job has been handed out, which is 1 in the first attempt. */
  public int attempt() {
    return message.getAttempts();
  }

  /** Returns the fencing token, which rises with each hand-out. */
  public long token() {
    return message.getLease().getToken();
  }

  /** Returns the job's group, or "" if it has none. */
  public String group() {
    return message.getGroup();
  }

  /** Returns the attributes as an unmodifiable map. */
  public Map<String, String> attributes() {
    return message.getAttributesMap();
  }

  /**
   * Returns the attributes that are not plain text, as an unmodifiable list.
   *
   * <p>Short text of the type "String" is in {@link #attributes} instead.
   */
  public List<TypedAttribute> typedAttributes() {
    return message.getTypedAttributesList();
  }

  /**
   * Returns all that the server has sent, such as the body, the origin and the ended batch.
   *
   * <p>To pass the job on unchanged, enqueue {@code info().getBody()}.
   */
  public io.holdfast.v1.Job info() {
    return message;
  }

  /**
   * Returns whether the work should stop. The handler's thread is also interrupted then, unless it
   * has other jobs that go on.
   */
  public boolean isCancelled() {
    return cancelled;
  }

  /**
   * Returns whether the job was cancelled in a queue with CANCEL_MODE_WAIT. It keeps its lease
   * until its handler has stopped, and then ends as cancelled.
   */
  public boolean isCancelRequested() {
    return cancelRequested || message.getCancelRequested();
  }

  /** Reports a fraction from 0 to 1. It does not block: the latest one is sent once a second. */
  public void progress(double fraction, String text) {
    Checks.that(fraction >= 0 && fraction <= 1, "fraction must be 0 to 1, not " + fraction);
    report(JobProgress.newBuilder().setFraction(fraction), text);
  }

  /** Reports progress without a fraction. The server keeps 1 KiB of the text. */
  public void progress(String text) {
    report(JobProgress.newBuilder(), text);
  }

  /**
   * Writes a line to the worker's logger at the level INFO, with the job's id and queue. If this
   * attempt fails, its failure record shows the last 4 KiB of these lines and the last progress.
   */
  public void log(String text) {
    LOG.info("{}: {}", this, text);
    synchronized (this) {
      logTail = logTail.plus(String.valueOf(text));
    }
  }

  /**
   * Adds a job exactly once if this one succeeds, and not otherwise. It does not block. More than
   * 100 follow-ups require feature level 7.
   *
   * @throws IllegalArgumentException above 10,000 follow-ups or 15 MiB, or if no server would
   *     accept the queue's name or the job
   * @throws IllegalStateException if the handler has ended
   */
  public void followUp(String queue, Object next) {
    add(payloads.followUp(queue, next).build());
  }

  /** Adds a follow-up to this job's queue. This job's batch then waits for it, too. */
  public void followUpInBatch(Object next) {
    add(payloads.followUp(queue(), next).setJoinBatch(true).build());
  }

  /**
   * In a handler for many jobs, ends only this job as if its handler had thrown the error, which
   * may be a {@link Verdict}. That takes effect when the call ends. Only the first error counts,
   * and after a cancellation only a verdict does.
   *
   * @throws IllegalStateException in a handler for one job, or if the handler has ended
   */
  public synchronized void fail(Throwable error) {
    checkAmongMany("fail", "throw the error");
    Throwable decisive = Verdicts.decisive(Checks.present(error, "error"));
    failed |= !Verdicts.isSkip(decisive);
    if (ownOutcome == null && (!cancelled || decisive instanceof Verdict)) {
      ownOutcome = Outcome.thrown(this, decisive);
    }
  }

  /**
   * In a handler for many jobs, sets what a {@link ResultHandler} would return for this job. The
   * call waits for the futures in the value. If one of them fails, only this job fails.
   *
   * @throws IllegalStateException in a handler for one job, or if the handler has ended
   */
  public synchronized void setResult(Object value) {
    checkAmongMany("setResult", "return the result");
    result = value;
  }

  @Override
  public String toString() {
    return "job " + id() + " of " + queue();
  }

  synchronized int followUpCount() {
    return followUps.size();
  }

  synchronized void keepFollowUps(int count) {
    followUps.subList(Math.min(count, followUps.size()), followUps.size()).clear();
    followUpBytes = followUps.stream().mapToLong(FollowUp::getSerializedSize).sum();
  }

  synchronized List<FollowUp> followUps() {
    return List.copyOf(followUps);
  }

  /** Rejects further follow-ups, results and failures. */
  synchronized void end() {
    ended = true;
  }

  private void checkAmongMany(String method, String instead) {
    if (ended) {
      throw new IllegalStateException(method + " works only while the handler runs, for " + this);
    } else if (!amongMany) {
      throw new IllegalStateException(
          method + " is for the handlers of onJobs; in a handler for one job, " + instead);
    }
  }

  private synchronized void add(FollowUp followUp) {
    if (ended) {
      throw new IllegalStateException(this + " takes follow-ups only while its handler runs");
    }
    long bytes = followUpBytes + followUp.getSerializedSize();
    Checks.range(followUps.size() + 1, 1, ServerLimits.FOLLOW_UPS_MAX, "the number of follow-ups");
    Checks.that(followUps.isEmpty() || bytes <= FOLLOW_UP_BYTES_MAX,
        "the follow-ups of a job can have at most 15 MiB in all");
    followUps.add(followUp);
    followUpBytes = bytes;
  }

  private void report(JobProgress.Builder progress, String text) {
    lastProgress = progress.setText(Failures.cut(text)).build();
    if (unsentProgress.getAndSet(lastProgress) == null) {
      onProgress.run();
    }
  }
}
