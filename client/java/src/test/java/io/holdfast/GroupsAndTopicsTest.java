package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.GroupOverrides;
import io.holdfast.v1.GroupWait;
import io.holdfast.v1.JobGroup;
import io.holdfast.v1.JobState;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The overrides of one group, and the single subscribers of a topic. */
class GroupsAndTopicsTest extends WithNode {
  @Test
  void updateChangesOnlyWhatItNames() {
    update(group -> group.maxReserved(20));
    GroupOverrides both = update(group -> group.maxRate(50, Duration.ofMinutes(1), 5));
    assertEquals(20, both.getMaxReserved());
    assertEquals(List.of(50, 5),
        List.of(both.getMaxRate().getJobs(), both.getMaxRate().getBurst()));
    assertEquals(Duration.ofMinutes(1), Times.fromProto(both.getMaxRate().getPeriod()));
    assertEquals(both, update(group -> {}));

    GroupOverrides free = update(group -> group.noMaxReserved().noMaxRate());
    assertTrue(free.hasMaxReserved() && free.hasMaxRate());
    assertEquals(0, free.getMaxReserved() + free.getMaxRate().getJobs());
    assertEquals(free.toBuilder().clearMaxRate().build(), update(GroupChange::inheritMaxRate));
    update(GroupChange::inheritMaxReserved);
    assertEquals(7, update(group -> group.maxJobs(7)).getMaxJobs());
    assertTrue(update(GroupChange::noMaxJobs).hasMaxJobs());
    update(GroupChange::inheritMaxJobs);
    assertEquals(0, counts().getOverriddenGroups());
    assertThrows(IllegalArgumentException.class, () -> update(group -> group.maxReserved(0)));
  }

  @Test
  void pauseStopsOneGroupAndKeepsItsLimits() {
    update(group -> group.maxReserved(2));
    hf.pauseGroup(queue, "g");
    hf.enqueueAll(queue, List.of(NewJob.of("x").group("g"), NewJob.of("x").group("other")));
    assertEquals(2, hf.listGroups(queue).count());
    assertEquals(List.of(GroupWait.GROUP_WAIT_PAUSED),
        hf.listOverriddenGroups(queue).map(JobGroup::getWait).toList());
    worker(Job::data).build().start();
    await(() -> counts().getTotalDeleted() == 1);
    assertEquals(List.of(1L, 1L), List.of(counts().getReady(), counts().getPausedGroups()));
    assertEquals(2, hf.resumeGroup(queue, "g").getOverrides().getMaxReserved());
    await(() -> counts().getTotalDeleted() == 2);
  }

  @Test
  void eachSubscriberGetsTheJobsThatMatch() {
    Subscription all = Subscription.queue("audit");
    Subscription bills = Subscription.queue("billing").name("bills")
        .match("type", "paid", "x*").matchPrefix("type", "refund.").match("shop", "eu");
    expectReason("WARNING_REJECTED", () -> hf.subscribe(queue, bills));
    try (Client client = Client.builder(node.endpoint()).accept("filter_is_plain_text").build()) {
      client.subscribe(queue, bills);
    }
    assertEquals(hf.subscribe(queue, all), hf.subscribe(queue, all));
    hf.enqueueAll(queue, Stream.of("paid", "xy", "refund.full", "Paid")
        .map(type -> NewJob.of(type).attribute("type", type).attribute("shop", "eu")).toList());
    hf.enqueue(queue, NewJob.of("elsewhere").attribute("type", "paid"));
    await(() -> counts().getTotalDeleted() == 5);
    assertEquals(List.of("paid", "refund.full"), received("billing", 2));
    assertEquals(5, received("audit", 5).size());
    assertTrue(hf.unsubscribe(queue, "bills"));
    assertFalse(hf.unsubscribe(queue, "bills"));
    assertThrows(IllegalArgumentException.class, () -> all.match("type"));
  }

  @Test
  void urlSubscriberKeepsItsHeaders() {
    var hook = Subscription.url("https://shop.example/hook").header("X-Shop", "eu");
    var saved = hf.subscribe(queue, hook);
    assertEquals(List.of("eu"), List.copyOf(saved.getHeadersMap().values()));
    assertTrue(hf.unsubscribe(queue, saved.getName()));
  }

  private GroupOverrides update(Consumer<GroupChange> change) {
    return hf.updateGroup(queue, "g", change).getOverrides();
  }

  private List<String> received(String name, int count) {
    hf.updateQueue(name, q -> {});
    await(() -> hf.getQueue(name).getCounts().getReady() >= count);
    return hf.listJobs(name, JobState.JOB_STATE_READY, String.class)
        .map(Job::data).sorted().toList();
  }
}
