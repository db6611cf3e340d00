#include "tests/sim/engine/group_wake_probe.h"

#include <vector>

#include "absl/strings/str_cat.h"

namespace holdfast::sim {
namespace {

constexpr char kProbedGroup[] = "tenant";
constexpr LogDuration kProbedGroupWait = LogDuration::Millis(150);
constexpr SimTime kFreeGroupWithin{50'000};
constexpr SimTime kGroupWakeWithin{2'000'000};
constexpr SimTime kProbeWaits{2'500'000};

}  // namespace

void GroupWakeProbe::Start() {
  Round* const round = &rounds_.emplace_back();
  round->queue = absl::StrCat("group-waking-", rounds_.size());
  round->cause = static_cast<Cause>(client_->random().Below(6));
  QueueOptions options;
  if (round->cause == Cause::kToken) {
    options.group_max_rate = {.jobs = 1, .period = kProbedGroupWait};
  } else {
    options.group_max_reserved = 1;
  }
  const auto reserve_first = [this, round](const Outcome& enqueued) {
    const ReserveJobCommand reserve = {enqueued.items.at(0).job, Holder(),
                                       PatientClient::kLongLease};
    client_->Execute(reserve, [this, round](const Outcome& first) {
      if (!client_->Expect(!first.grants.empty(), "a new group may go", "it was refused")) return;
      const LeaseRef lease = {first.grants[0].job.id, first.grants[0].job.token};
      if (round->cause != Cause::kResume) return Free(round, lease);
      client_->Execute(
          UpdateGroupCommand{
              round->queue, kProbedGroup, kAllOverrideFields, {.max_reserved = 2, .paused = true}},
          [this, round, lease](const Outcome&) { Free(round, lease); });
    });
  };
  client_->Execute(PutQueueOptionsCommand{round->queue, options, kGroupOptionFields},
                   [this, round, reserve_first](const Outcome&) {
                     JobSpec job;
                     job.group = kProbedGroup;
                     client_->Enqueue(round->queue, {job, job}, reserve_first);
                   });
}

void GroupWakeProbe::Free(Round* round, const LeaseRef& lease) {
  Await(round);
  if (round->cause == Cause::kToken) {
    round->freed = client_->now();
    return;
  }
  CommandBody command = DeleteCommand{{lease}};
  if (round->cause == Cause::kEndOfHold) {
    ReleaseCommand& release = command.emplace<ReleaseCommand>();
    release.leases = {lease};
    release.hold_group = kProbedGroupWait;
  } else if (round->cause == Cause::kHigherLimit) {
    command = PutQueueOptionsCommand{round->queue, QueueOptions(), kGroupOptionFields};
  } else if (round->cause == Cause::kOwnLimit) {
    command =
        UpdateGroupCommand{round->queue, kProbedGroup, kOverrideMaxReserved, {.max_reserved = 2}};
  } else if (round->cause == Cause::kResume) {
    command = UpdateGroupCommand{round->queue, kProbedGroup, kOverridePaused};
  }
  client_->Think(kFreeGroupWithin, [this, round, command] {
    client_->Execute(command, [this, round](const Outcome&) { round->freed = client_->now(); });
  });
}

void GroupWakeProbe::Await(Round* round) {
  client_->TryReserve(round->queue, 1, kProbeWaits, [this, round](const ExecuteResult& result) {
    woke_ = result.status.ok() && !result.outcome.grants.empty();
    if (woke_) return;
    // The reserve may have taken the job, or ended too early to tell.
    if (!result.status.ok() || round->freed > client_->now() - kGroupWakeWithin) return Start();
    client_->Expect(
        false, "a group that may go wakes a worker",
        absl::StrCat("a reserve timed out after cause ", static_cast<int>(round->cause)));
  });
}

}  // namespace holdfast::sim
