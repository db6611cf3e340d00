package io.holdfast;

import holdfast.schedule.v1.DeleteScheduleRequest;
import holdfast.schedule.v1.GetScheduleRequest;
import holdfast.schedule.v1.MissedTicks;
import holdfast.schedule.v1.PauseScheduleRequest;
import holdfast.schedule.v1.PreviewScheduleRequest;
import holdfast.schedule.v1.PutScheduleRequest;
import holdfast.schedule.v1.ResumeScheduleRequest;
import holdfast.schedule.v1.RunScheduleRequest;
import holdfast.schedule.v1.RunScheduleResponse;
import holdfast.schedule.v1.Schedule;
import holdfast.schedule.v1.SchedulesGrpc;
import holdfast.schedule.v1.Tick;
import io.holdfast.v1.ErrorReason;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * Defines and controls one schedule; docs/schedules.md has the rules. Not thread-safe. Calls throw
 * HoldfastException, with SCHEDULE_NOT_FOUND if there is no such schedule.
 */
public final class RecurringJob {
  private final Client client;
  private final String queue;
  private final String name;
  private final PutScheduleRequest.Builder definition = PutScheduleRequest.newBuilder();

  RecurringJob(Client client, String queue, String name) {
    this.client = client;
    this.queue = Checks.nonEmpty(queue, "queue");
    this.name = Checks.nonEmpty(name, "the schedule's name");
  }

  /** Ticks by a cron expression, in an IANA time zone such as "Europe/Berlin" or "UTC". */
  public RecurringJob cron(String expression, String timeZone) {
    definition.getTimingBuilder()
        .setCron(Checks.text(expression, "cron"))
        .setTimeZone(Checks.text(timeZone, "timeZone"));
    return this;
  }

  /** Ticks at an interval of at least a second. */
  public RecurringJob every(Duration interval) {
    definition.getTimingBuilder().setEvery(Times.toProto(Checks.span(interval, "every")));
    return this;
  }

  /** Sets the first tick of {@link #every}. The default is the start of 1970. */
  public RecurringJob startingAt(Instant start) {
    definition.getTimingBuilder().setStartTime(Times.toProto(Checks.present(start, "start")));
    return this;
  }

  /** Sets which ticks run if they are later than the grace. The default is one, after 60 s. */
  public RecurringJob missed(MissedTicks rule, Duration grace) {
    definition.setMissed(rule).setGrace(Times.toProto(Checks.span(grace, "grace")));
    return this;
  }

  /** Skips a tick while the previous job is ready, delayed or reserved. */
  public RecurringJob noOverlap() {
    definition.setNoOverlap(true);
    return this;
  }

  /** Saves the definition with the data of each tick's job. Repeating this changes nothing. */
  public Schedule put(Object data) {
    definition.setQueue(queue).setName(name).setJob(client.payloads.untracedSpec(data));
    return client.call(SchedulesGrpc.getPutScheduleMethod(), definition.build()).getSchedule();
  }

  /** Returns the next 1 to 100 ticks of this object's timing, and saves nothing. */
  public List<Tick> preview(int count) {
    var request =
        PreviewScheduleRequest.newBuilder().setTiming(definition.getTiming()).setCount(count);
    return client.call(SchedulesGrpc.getPreviewScheduleMethod(), request.build()).getTicksList();
  }

  /** Returns the saved schedule with its counters. */
  public Schedule info() {
    var request = GetScheduleRequest.newBuilder().setQueue(queue).setName(name).build();
    return client.call(SchedulesGrpc.getGetScheduleMethod(), request).getSchedule();
  }

  /** Stops the ticks. They are not made up for later. */
  public void pause() {
    var request = PauseScheduleRequest.newBuilder().setQueue(queue).setName(name).build();
    client.call(SchedulesGrpc.getPauseScheduleMethod(), request);
  }

  /** Continues with the first tick after now. */
  public void resume() {
    var request = ResumeScheduleRequest.newBuilder().setQueue(queue).setName(name).build();
    client.call(SchedulesGrpc.getResumeScheduleMethod(), request);
  }

  /** Adds the job now. It is a duplicate if noOverlap or its dedup key has prevented that. */
  public Enqueued runNow() {
    var request = RunScheduleRequest.newBuilder().setQueue(queue).setName(name).build();
    RunScheduleResponse response = client.call(SchedulesGrpc.getRunScheduleMethod(), request);
    return new Enqueued(response.getJobId(), response.getSkipped());
  }

  /** Deletes the schedule, but not its jobs. Returns false if it was already gone. */
  public boolean delete() {
    var request = DeleteScheduleRequest.newBuilder().setQueue(queue).setName(name).build();
    try {
      client.call(SchedulesGrpc.getDeleteScheduleMethod(), request);
      return true;
    } catch (HoldfastException error) {
      if (error.is(ErrorReason.SCHEDULE_NOT_FOUND)) {
        return false;
      }
      throw error;
    }
  }
}
