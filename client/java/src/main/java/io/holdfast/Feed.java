package io.holdfast;

import com.google.protobuf.ByteString;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.holdfast.v1.CancelledLease;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.OnDisconnect;
import io.holdfast.v1.ReportLeasesRequest;
import io.holdfast.v1.SkippedQueues;
import io.holdfast.v1.Subscribe;
import io.holdfast.v1.WorkRequest;
import io.holdfast.v1.WorkResponse;
import io.holdfast.v1.WorkerHealth;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a Work stream open at a node that serves, and asks for as many jobs as fit. Bound to the
 * loop.
 *
 * <p>When a node drains or falls silent, the next stream opens before the old one ends. The stream
 * of a single queue also moves to that queue's leader. It stops pushing first, to keep the order.
 *
 * <p>A stream that breaks or falls silent may have lost jobs on their way. Once gRPC has closed it,
 * no more can arrive, and the feed reports those that have.
 */
final class Feed {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final Duration WATCH_INTERVAL = Duration.ofMillis(100);
  private static final Duration SUSPECT = Duration.ofSeconds(1);
  private static final Duration QUIET = Duration.ofSeconds(3);
  private static final Duration ASK_LEADER = Duration.ofSeconds(1);
  private static final Duration LINGER = Duration.ofSeconds(30);
  private static final Duration STALL_MAX = Duration.ofMinutes(2);

  /** How many more jobs fit, and the queues from which none must come. */
  record Demand(int jobs, List<String> skipped) {}

  /** The worker's room for the jobs of this feed's queues. */
  interface Room {
    Demand wanted();
  }

  /** The worker, as its streams see it. */
  interface Receiver {
    WorkerHealth health();

    void take(io.holdfast.v1.Job job, ReceivedLeases received);

    /** Gives back a job that has come too late to be run safely. */
    void refuse(io.holdfast.v1.Job job, ReceivedLeases received);

    void leaseEnded(CancelledLease ended);

    /** Reports an error that no retry can fix. */
    void fail(Throwable error);
  }

  /** Any thread may read it. */
  volatile boolean connected;
  final LeaseReports reports;

  private final Nodes nodes;
  private final Pace pace;
  private final Warnings warnings;
  private final Loop loop;
  private final Probes probes;
  private final Receiver receiver;
  private final Room room;
  private final Events events;
  private final Subscribe subscription;
  private final boolean endReleasesJobs;
  private final String routeKey;
  private final Set<Link> links = new HashSet<>();
  private Link current;
  private int failures;
  private int stalls; // Subscriptions in a row that got no response, although a probe did.
  private boolean outageReported;
  private boolean stopping;

  Feed(Calls calls, Loop loop, Probes probes, Receiver receiver, Room room, Events events,
      Subscribe subscription) {
    nodes = calls.nodes;
    pace = calls.pace;
    warnings = calls.warnings;
    this.loop = loop;
    this.probes = probes;
    this.receiver = receiver;
    this.room = room;
    this.events = events;
    reports = new LeaseReports(calls);
    endReleasesJobs = subscription.getOnDisconnect() == OnDisconnect.ON_DISCONNECT_RELEASE;
    this.subscription = subscription.toBuilder().setReportsLeases(!endReleasesJobs).build();
    boolean moves = !endReleasesJobs && subscription.getQueuesCount() == 1;
    routeKey = moves ? subscription.getQueues(0) : "";
  }

  void start() {
    connect();
    watch();
  }

  /** Grants credits for the jobs that fit by now, and reports a change of health or of skips. */
  void topUp() {
    if (current == null || !current.answered || current.stopAsked) {
      return;
    }
    Demand demand = room.wanted();
    int more = Math.max(demand.jobs - current.credits, 0);
    WorkerHealth health = receiver.health();
    var request = WorkRequest.newBuilder().setAddCredits(more);
    if (!health.equals(current.health)) {
      request.setHealth(health);
    }
    if (!demand.skipped.equals(current.skipped)) {
      request.setSkip(SkippedQueues.newBuilder().addAllQueues(demand.skipped));
    }
    if (more > 0 || request.hasHealth() || request.hasSkip()) {
      current.skipped = demand.skipped;
      current.credits += more;
      current.health = health;
      current.call.sendMessage(request.build());
    }
  }

  void stop() {
    stopping = true;
    links.forEach(Link::stopPushing);
  }

  /** Returns whether no more jobs can arrive. */
  boolean isDry() {
    return links.stream().allMatch(link -> link.credits <= 0);
  }

  void close() {
    for (Link link : links) {
      link.halfClose();
      Futures.pause(QUIET).thenRun(() -> link.cancel("the worker has closed"));
    }
  }

  private void connect() {
    current = null;
    if (!stopping) {
      var link = new Link(nodes.pick(routeKey));
      current = link;
      links.add(link);
      // The watch gives up a silent check as it does a silent subscription.
      loop.when(ServerCheck.require(link.node, ServerCheck.OLDEST_LEVEL, STALL_MAX),
          (ok, error) -> subscribe(link, error));
    }
  }

  /** Follows the check of the link's node. The error is null if the node has passed it. */
  private void subscribe(Link link, HoldfastException error) {
    if (link.stopAsked || link.halfClosed) {
      links.remove(link);
    } else if (error != null) {
      onEnd(link, error);
    } else {
      link.call = link.node.open(HoldfastGrpc.getWorkMethod(), 0, null);
      link.node.watch(0).follow(link.onMove);
      link.call.start(link, Node.askingFor(routeKey));
      link.call.request(1);
      // Credits follow the answer, so a node that is given up before then holds no jobs for us.
      link.call.sendMessage(WorkRequest.newBuilder().setSubscribe(subscription).build());
    }
  }

  private void onResponse(Link link, WorkResponse response) {
    link.suspectAt = Deadline.after(SUSPECT);
    link.quietAt = Deadline.after(QUIET);
    warnings.log(response.getWarningsList());
    if (!link.answered && link == current) {
      link.answered = true;
      link.key = response.getWindow().getStreamKey();
      failures = 0;
      stalls = 0;
      outageReported = false;
      connected = true;
      events.connected(link.node.address);
    }
    link.busy |= response.getJobsCount() > 0;
    link.credits = response.getPushingStopped() ? 0 : link.credits - response.getJobsCount();
    for (io.holdfast.v1.Job job : response.getJobsList()) {
      link.received.add(job.getLease());
      if (link.silent) {
        receiver.refuse(job, link.received);
      } else {
        receiver.take(job, link.received);
      }
    }
    response.getCancelledList().forEach(receiver::leaseEnded);
    if (link == current && response.hasDrain() && nodes.canLeave(link.node)) {
      LOG.info("{} is about to stop", link.node.address);
      nodes.leave(link.node);
      replace();
    } else if (link == current && response.getPushingStopped()) {
      replace();
    }
    topUp();
    link.call.request(1);
  }

  private void onEnd(Link link, HoldfastException error) {
    links.remove(link);
    boolean orderly = link.halfClosed && error.code() == Status.Code.OK;
    if (!orderly && !link.key.isEmpty()) {
      report(link);
    }
    if (link != current) {
      return;
    }
    current = null;
    if (stopping) {
      return;
    }
    // The server ends a stream when its token expires. The next one may have a fresh token.
    boolean expired = link.answered && error.code() == Status.Code.UNAUTHENTICATED;
    boolean doubtful =
        nodes.isHinted(link.node) || ServerCheck.mayHaveNewerNode(nodes, error, failures + 1);
    if (error.isLasting() && !expired && !doubtful || error.is(ErrorReason.WARNING_REJECTED)) {
      receiver.fail(error);
      return;
    }
    leave(link, error);
    Duration backoff = Times.jitter(
        Times.doubled(Duration.ofMillis(25), failures / nodes.size(), Duration.ofSeconds(1)));
    Duration pause = Times.clamp(error.retryAfter(), backoff, LINGER);
    loop.after(failures % nodes.size() == 0 ? pause : Duration.ZERO, this::connect);
  }

  private void report(Link link) {
    link.received.all().ifPresent(leases -> reports.send(
        ReportLeasesRequest.newBuilder().setStreamKey(link.key)
            .addAllQueues(subscription.getQueuesList()).addAllLeases(leases).build(),
        nodes.after(link.node)));
  }

  private void leave(Link link, HoldfastException error) {
    failures++;
    if (error.isForeign()) {
      events.foreignResponse(error);
    }
    if (!outageReported && !nodes.isAbsentGuess(link.node, error)) {
      outageReported = true;
      connected = false;
      events.disconnected(link.node.address, error);
    }
    nodes.leave(link.node);
  }

  private void replace() {
    Link old = current;
    connect();
    old.stopPushing();
    if (!endReleasesJobs || !old.answered) {
      old.halfClose();
      Duration linger = old.silent && !old.key.isEmpty() ? Duration.ZERO : LINGER;
      loop.after(linger, () -> old.cancel("the stream was replaced"));
    }
  }

  private void watch() {
    loop.after(WATCH_INTERVAL, this::watch);
    Link link = current;
    // A stopping worker still needs to report a frozen stream that may have lost jobs.
    if (link == null || stopping && (link.key.isEmpty() || link.credits <= 0)) {
      return;
    }
    // Leaving would release the running jobs, so such a worker waits for the probe's timeout.
    boolean suspect = !endReleasesJobs && link.suspectAt.passed() && nodes.canLeave(link.node);
    Node witness = suspect ? probes.witnessAgainst(link.node).orElse(null) : null;
    if (witness != null) {
      nodes.move(link.node, witness);
      giveUp(link, HoldfastException.unavailable(
          "the node does not respond, while " + witness.address + " does"));
      return;
    } else if (link.probing) {
      return;
    }
    Node leader = nodes.routes.find(routeKey).orElse(link.node);
    if (link.answered && !leader.address.equals(link.node.address)) {
      link.stopPushing();
    }
    if (suspect && probes.isDue(link.node)
        || link.quietAt.passed() && (nodes.canLeave(link.node) || !link.answered)
        || link.givesHints && link.busy && link.askAt.passed()) {
      probe(link);
    }
  }

  private void probe(Link link) {
    link.probing = true;
    link.busy = false;
    Duration limit = pace.limit(Node.PROBE_TIMEOUT);
    loop.when(probes.send(link.node, routeKey, limit), (reply, error) -> {
      boolean quiet = link.quietAt.passed() || !link.answered;
      link.probing = false;
      link.quietAt = Deadline.after(QUIET);
      link.askAt = Deadline.after(ASK_LEADER);
      if (error == null) {
        nodes.routes.learn(routeKey, reply.headers());
      }
      if (quiet && link == current) {
        judgeQuiet(link, error, limit);
      }
    });
  }

  /**
   * Acts on the probe of a quiet stream. A proxy may leave a subscription open that it will never
   * pass on. Such a stream has no jobs, so replacing it costs nothing.
   */
  private void judgeQuiet(Link link, HoldfastException error, Duration limit) {
    if (error == null) {
      Duration patience = Times.doubled(limit, stalls, STALL_MAX);
      if (!link.answered && link.openedAt.plus(patience).passed()) {
        stalls++;
        giveUp(link, HoldfastException.unavailable("the subscription got no response"));
      }
    } else if (error.code() == Status.Code.DEADLINE_EXCEEDED && nodes.canLeave(link.node)) {
      pace.timedOut(limit);
      giveUp(link, error);
    } else if (error.isForeign() && !link.answered) {
      giveUp(link, error);
    }
  }

  /** Keeps a stream whose end would release jobs. That one ends by keepalive. */
  private void leaveHungAddress(Link link) {
    if (link == current && !(endReleasesJobs && link.answered)) {
      giveUp(link, link.node.hungAddress());
    }
  }

  private void giveUp(Link link, HoldfastException error) {
    link.silent = true;
    leave(link, error);
    replace();
  }

  /** One stream. gRPC calls its listener methods, which post to the loop. */
  private final class Link extends ClientCall.Listener<WorkResponse> {
    final Node node;
    final Deadline openedAt = Deadline.after(Duration.ZERO);
    final Runnable onMove = () -> loop.execute(() -> leaveHungAddress(this));
    final ReceivedLeases received = new ReceivedLeases();
    volatile ClientCall<WorkRequest, WorkResponse> call; // Null until the node has been checked.
    ByteString key = ByteString.EMPTY; // Empty: the stream cannot be reported.
    WorkerHealth health = WorkerHealth.getDefaultInstance();
    Deadline suspectAt = Deadline.after(SUSPECT);
    Deadline quietAt = Deadline.after(QUIET);
    Deadline askAt = Deadline.after(ASK_LEADER);
    List<String> skipped = List.of(); // As last sent.
    int credits;
    boolean answered;
    boolean givesHints;
    boolean busy; // Jobs have arrived since the last probe.
    boolean probing;
    boolean silent;
    boolean stopAsked;
    boolean halfClosed;

    Link(Node node) {
      this.node = node;
    }

    void stopPushing() {
      if (!stopAsked && call != null) {
        call.sendMessage(WorkRequest.newBuilder().setStopPushing(true).build());
      }
      stopAsked = true;
    }

    void halfClose() {
      if (!halfClosed && call != null) {
        call.halfClose();
      }
      halfClosed = true;
    }

    void cancel(String why) {
      if (call != null) {
        call.cancel(why, null);
      }
    }

    @Override
    public void onHeaders(Metadata headers) {
      loop.execute(() -> {
        givesHints = Routes.hasHint(headers);
        nodes.routes.learn(routeKey, headers);
      });
    }

    @Override
    public void onMessage(WorkResponse response) {
      loop.execute(() -> onResponse(this, response));
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      node.watch(0).forget(onMove, false);
      loop.execute(() -> onEnd(this, node.failure(status, trailers)));
    }
  }
}
