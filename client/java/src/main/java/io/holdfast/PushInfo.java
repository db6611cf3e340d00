package io.holdfast;

import holdfast.push.v1.PushMode;
import holdfast.push.v1.PushPace;
import holdfast.push.v1.PushSecret;
import holdfast.push.v1.PushSettings;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * How a queue pushes its jobs. {@link PushChange} explains the settings. Printing it shows no
 * secrets.
 *
 * @param secrets those that sign requests, the newest first. Empty unless secrets were requested
 */
public record PushInfo(
    List<Subscriber> subscribers,
    boolean unicast,
    boolean ackLater,
    Duration ackTime,
    Duration timeout,
    int concurrency,
    boolean sendAttributes,
    List<Integer> noRetryStatuses,
    boolean secretPerSubscriber,
    List<String> secrets,
    boolean fixedPace) {
  /** Describes a queue with the adaptive pace. */
  public PushInfo(List<Subscriber> subscribers, boolean unicast, boolean ackLater, Duration ackTime,
      Duration timeout, int concurrency, boolean sendAttributes, List<Integer> noRetryStatuses,
      boolean secretPerSubscriber, List<String> secrets) {
    this(subscribers, unicast, ackLater, ackTime, timeout, concurrency, sendAttributes,
        noRetryStatuses, secretPerSubscriber, secrets, false);
  }

  /** A receiver of the jobs. Either its URL or its queue is "". */
  public record Subscriber(String name, String url, String queue, Map<String, String> headers,
      List<Match> match, List<String> secrets) {
    /** Leaves out the URL and the headers, which may have credentials. */
    @Override
    public String toString() {
      return name;
    }
  }

  /** The values and prefixes of one attribute that a subscriber accepts. */
  public record Match(String attribute, List<String> values, List<String> prefixes) {}

  @Override
  public String toString() {
    return (unicast ? "unicast" : "multicast") + " push to " + subscribers;
  }

  static PushInfo of(PushSettings push) {
    return new PushInfo(
        push.getSubscribersList().stream().map(PushInfo::subscriber).toList(),
        push.getMode() == PushMode.PUSH_MODE_UNICAST,
        push.getAckLater(),
        Times.fromProto(push.getAckTime()),
        Times.fromProto(push.getTimeout()),
        push.getConcurrency(),
        push.getSendAttributes(),
        List.copyOf(push.getNoRetryStatusesList()),
        push.getSecretPerSubscriber(),
        shown(push.getSecretsList()),
        push.getPace() == PushPace.PUSH_PACE_FIXED);
  }

  private static Subscriber subscriber(holdfast.push.v1.Subscriber one) {
    List<Match> match = one.getMatchList().stream()
        .map(condition -> new Match(condition.getAttribute(),
            List.copyOf(condition.getValuesList()), List.copyOf(condition.getPrefixesList())))
        .toList();
    return new Subscriber(one.getName(), one.getUrl(), one.getQueue(), one.getHeadersMap(), match,
        shown(one.getSecretsList()));
  }

  private static List<String> shown(List<PushSecret> secrets) {
    return secrets.stream().map(PushSecret::getSecret).filter(text -> !text.isEmpty()).toList();
  }
}
