package io.holdfast;

import com.google.protobuf.FieldMask;
import holdfast.push.v1.PushMode;
import holdfast.push.v1.PushPace;
import holdfast.push.v1.PushSettings;
import holdfast.push.v1.UpdatePushRequest;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The settings that {@link JobQueue#updatePush} changes. The others stay as they are. Zero restores
 * a default. Not thread-safe.
 */
public final class PushChange {
  private final UpdatePushRequest.Builder request = UpdatePushRequest.newBuilder();
  private final Set<String> paths = new TreeSet<>();

  PushChange() {}

  /** Replaces all subscribers. To change only one, use {@link Client#subscribe}. */
  public PushChange subscribers(Subscription... all) {
    change("subscribers").clearSubscribers().addAllSubscribers(
        Stream.of(Checks.present(all, "subscribers"))
            .map(one -> Checks.present(one, "a subscriber").subscriber).toList());
    return this;
  }

  /** Sets whether one subscriber gets each job. By default, all of them do. */
  public PushChange unicast(boolean on) {
    change("mode").setMode(on ? PushMode.PUSH_MODE_UNICAST : PushMode.PUSH_MODE_MULTICAST);
    return this;
  }

  /** Sets whether the status 202 means that the receiver acknowledges the job later. */
  public PushChange ackLater(boolean on) {
    change("ack_later").setAckLater(on);
    return this;
  }

  /** Sets how long the receiver has for that. The default is the job's lease. */
  public PushChange ackTime(Duration limit) {
    change("ack_time").setAckTime(Times.toProto(Checks.span(limit, "ackTime")));
    return this;
  }

  /** Sets how long one request may take. The default is 10 s. */
  public PushChange timeout(Duration limit) {
    change("timeout").setTimeout(Times.toProto(Checks.span(limit, "timeout")));
    return this;
  }

  /** Sets the most requests in flight to one subscriber, up to 1,000. The default is 32. */
  public PushChange concurrency(int requests) {
    Checks.range(requests, 0, 1000, "concurrency");
    change("concurrency").setConcurrency(requests);
    return this;
  }

  /** Sets whether the node uses the whole concurrency at once. By default, it adapts. */
  public PushChange fixedPace(boolean on) {
    change("pace").setPace(on ? PushPace.PUSH_PACE_FIXED : PushPace.PUSH_PACE_ADAPTIVE);
    return this;
  }

  /** Sets whether requests have a header for each of the job's attributes. */
  public PushChange sendAttributes(boolean on) {
    change("send_attributes").setSendAttributes(on);
    return this;
  }

  /** Sets the HTTP statuses that end a subscriber's attempts at a job, such as 410. */
  public PushChange noRetryStatuses(List<Integer> statuses) {
    Checks.present(statuses, "noRetryStatuses").forEach(one -> Checks.present(one, "a status"));
    change("no_retry_statuses").clearNoRetryStatuses().addAllNoRetryStatuses(statuses);
    return this;
  }

  /** Sets whether each subscriber with a URL has its own secrets. */
  public PushChange secretPerSubscriber(boolean on) {
    change("secret_per_subscriber").setSecretPerSubscriber(on);
    return this;
  }

  /** Replaces the queue's secrets with "whsec_" and a key in base64. The default is random. */
  public PushChange secret(String secret) {
    request.setSecret(Checks.nonEmpty(Checks.present(secret, "secret").strip(), "secret"));
    return this;
  }

  UpdatePushRequest request(String queue) {
    return request.setQueue(queue).setUpdateMask(FieldMask.newBuilder().addAllPaths(paths)).build();
  }

  private PushSettings.Builder change(String path) {
    paths.add(path);
    return request.getSettingsBuilder();
  }
}
