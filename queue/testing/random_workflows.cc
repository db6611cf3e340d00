#include "queue/testing/random_workflows.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "queue/model/workflow.h"
#include "queue/testing/text.h"

namespace holdfast {

CommandBody RandomWorkflows::Draw() {
  const uint64_t dice = prng_.Below(100);
  if (dice < 52) return Work();
  if (dice < 70) return Disturb();
  return dice < 78 ? CancelChildren() : DeliverForeign();
}

void RandomWorkflows::AddTo(CommandBody* body) {
  const auto mark = [this](ResultView* result) {
    result->only_for_parent = result->kind != ResultKind::kNone && prng_.Chance(1, 3);
  };
  if (auto* done = std::get_if<DeleteCommand>(body)) {
    for (ResultView& result : done->results) mark(&result);
  } else if (auto* push = std::get_if<SettlePushCommand>(body)) {
    mark(&push->result);
  } else if (auto* complete = std::get_if<CompleteCommand>(body)) {
    mark(&complete->result);
    if (complete->mode < CompleteMode::kSuspend &&
        prng_.Chance(1, complete->mode == CompleteMode::kDelete ? 50 : 2)) {
      complete->steps = Steps(oracle_.FindJob(complete->held.job));
    }
  } else if (auto* by_id = std::get_if<DeleteJobCommand>(body)) {
    if (!prng_.Chance(1, by_id->reserved == ReservedJobs::kRefuse ? 2 : 30)) return;
    by_id->keep_seconds = 0;
    by_id->result = prng_.Chance(1, 4) ? ResultView() : ResultView{ResultKind::kText, "yes"};
  }
}

void RandomWorkflows::AddWaitsTo(CommandBody* body) {
  if (std::holds_alternative<ReserveJobCommand>(*body) && prng_.Chance(1, 3)) {
    const Job* const job =
        AnyOf(oracle_.jobs(), [](const Job& any) { return IsSleeping(any) || HasWakeTime(any); });
    if (job != nullptr)
      *body = KickCommand{Intern(oracle_.QueueNameOf(*job)), 5, KickFrom::kDelayed};
  }
  if (const auto* by_id = std::get_if<ReserveJobCommand>(body)) {
    const Job* const job = oracle_.FindJob(by_id->job);
    if (job == nullptr || job->flow.needs_waits == 0 || prng_.Chance(1, 10)) return;
    *body = ReserveCommand{{Intern(oracle_.QueueNameOf(*job))}, 6, {}, LogDuration::Seconds(30)};
  }
  if (auto* reserve = std::get_if<ReserveCommand>(body)) reserve->knows_waits = prng_.Chance(1, 2);
  if (auto* kick = std::get_if<KickCommand>(body)) kick->takes_sleepers = prng_.Chance(1, 3);
  auto* const complete = std::get_if<CompleteCommand>(body);
  const Job* const job = complete == nullptr ? nullptr : oracle_.FindJob(complete->held.job);
  if (job == nullptr || prng_.Chance(1, 3)) return;
  if (!complete->steps.empty() && complete->steps.size() < 9 &&
      complete->steps.back().starts_with('s') && prng_.Chance(1, 2)) {
    const uint64_t kind = prng_.Chance(1, 2) ? 1 : prng_.Between(4, 12);
    complete->steps.back() = Intern(std::string(1, static_cast<char>(kind)));
  }
  if (complete->mode < CompleteMode::kSuspend) return;
  if (complete->mode == CompleteMode::kSuspend) {
    AddWait(*job, complete);
  } else if (prng_.Chance(1, 2)) {
    complete->follow_ups.push_back(Child(job->id));
  }
  if (prng_.Chance(1, 4)) complete->follow_ups.push_back(CancelOf(EarlierChild(job->id)));
}

void RandomWorkflows::AddWait(const Job& job, CompleteCommand* suspend) {
  const auto span = [this] { return LogDuration::Seconds(static_cast<int64_t>(prng_.Below(6))); };
  if (prng_.Chance(19, 20)) suspend->delay.reset();
  if (prng_.Chance(1, 3)) suspend->progress = ProgressView{500, "half"};
  if (suspend->seen_steps > 0 && prng_.Chance(1, 3)) --suspend->seen_steps;
  SuspensionWait wait = {.open_children = job.kin.open_children};
  if (prng_.Chance(1, 8)) wait.open_children = prng_.Chance(1, 4) ? 999 : 1;
  if (prng_.Chance(1, wait.open_children > 0 ? 4 : 40)) wait.resent = 1;
  wait.wake_after = static_cast<uint32_t>(prng_.Below(3));
  if (prng_.Chance(1, 3)) wait.wake_at = oracle_.now() + span();
  if (prng_.Chance(1, 3)) wait.wake_in = span();
  suspend->wait = wait;
}

Arrival RandomWorkflows::ArrivalOf(const Job& entry) {
  Arrival arrival = {.entry = {entry.id, entry.due}};
  if (entry.travel == Travel::kResult) {
    arrival.parent = ParentOf(entry);
    arrival.step = Intern("end" + std::to_string(entry.id.value()));
  } else {
    arrival.job = by_digest_.at(entry.payload_digest);
    arrival.depth = entry.kin.depth;
    arrival.awaits_descendants = entry.flow.awaits_descendants != 0;
  }
  return arrival;
}

// --- Messages and endings. These steps begin with their kinds.

void RandomWorkflows::AddMessagesTo(CommandBody* body) {
  if (auto* complete = std::get_if<CompleteCommand>(body)) {
    if (const Job* const job = oracle_.FindJob(complete->held.job)) AddMessages(*job, complete);
  } else if (auto* cancel = std::get_if<CancelChildrenCommand>(body)) {
    AddCleanups(cancel);
  } else if (auto* deliver = std::get_if<DeliverCommand>(body)) {
    for (Arrival& arrival : deliver->arrivals) AddKeptSteps(&arrival);
  } else if (auto* kick = std::get_if<KickJobsCommand>(body)) {
    for (const auto& [id, entry] : oracle_.travel().entries) {
      if (entry.travel == Travel::kEnding && kick->jobs.size() < 4) kick->jobs.push_back(id);
    }
    if (prng_.Chance(1, 3)) kick->steps = {"\x05"};
    if (!kick->steps.empty()) kick->token = LeaseToken(prng_.Below(3));
  } else if (std::holds_alternative<EnqueueCommand>(*body) && prng_.Chance(1, 10)) {
    *body = Send();
  }
}

void RandomWorkflows::AddSuccessorTo(CommandBody* body) {
  auto* const complete = std::get_if<CompleteCommand>(body);
  const Job* const job = complete == nullptr ? nullptr : oracle_.FindJob(complete->held.job);
  if (job == nullptr || complete->mode != CompleteMode::kDelete || prng_.Chance(1, 2)) return;
  AddressedJob next = follow_up_();
  QueueRecord queue;
  if (!oracle_.FindQueue(next.queue, &queue) || queue.id != job->queue) return;
  if (next.spec.buried || next.spec.past.has_value()) return;
  if (next.spec.dedup_key.empty()) next.spec.dedup_key = "k1";
  next.spec.on_repeat = OnRepeat::kKeep;
  complete->successor = SuccessorJob{next, {"\x0c", "\x0d"}};
}

SendCommand RandomWorkflows::Send() {
  const bool is_waiting = prng_.Chance(1, 2);
  const Job* const job = AnyOf(oracle_.jobs(), [&](const Job& any) {
    return is_waiting ? IsSuspended(any) : any.state == JobState::kReserved;
  });
  if (job != nullptr && prng_.Chance(1, 2)) return {.job = job->id, .step = "\x0d"};
  AddressedJob start = follow_up_();
  if (start.spec.dedup_key.empty()) start.spec.dedup_key = "k1";
  SendCommand send = {.queue = start.queue, .key = start.spec.dedup_key, .step = "\x0d"};
  if (prng_.Chance(2, 3)) send.follow_ups = {start};
  return send;
}

void RandomWorkflows::AddMessages(const Job& job, CompleteCommand* complete) {
  const bool deletes = complete->mode == CompleteMode::kDelete;
  if (complete->mode == CompleteMode::kSuspend && prng_.Chance(1, 8)) {
    *complete = {.held = complete->held,
                 .mode = complete->mode,
                 .steps = {"\x0e", "\x0d"},
                 .seen_steps = complete->seen_steps};
  }
  if (!deletes && prng_.Chance(1, 3)) complete->steps.emplace_back("\x0f");
  if (job.kin.steps == 0 || prng_.Chance(1, 2)) return;
  complete->unread = prng_.Chance(1, 5) ? 1000 : static_cast<uint32_t>(prng_.Below(3));
  if (deletes) complete->seen_steps = job.kin.steps - static_cast<uint32_t>(prng_.Below(2));
}

void RandomWorkflows::AddCleanups(CancelChildrenCommand* cancel) {
  for (const JobId id : std::exchange(cancel->parents, {})) {
    const Job& parent = oracle_.travel().entries.at(id);
    const bool may_wait = parent.flow.awaits_descendants != 0 &&
                          oracle_.travel().lanes.at(parent.queue).target == kEndingTarget;
    if (prng_.Chance(may_wait ? 40 : 1, 50)) {
      cancel->waits.push_back(
          {id, parent.kin.steps - (prng_.Chance(1, 4) ? 1U : 0U), prng_.Chance(1, 4) ? 2U : 1U});
      continue;
    }
    cancel->parents.push_back(id);
    if (parent.flow.has_on_abort != 0) cancel->follow_ups.push_back(follow_up_());
  }
}

void RandomWorkflows::AddKeptSteps(Arrival* arrival) {
  if (prng_.Chance(1, 2)) return;
  if (arrival->job.role == JobRole::kCancel) arrival->job.spec.priority = kAwaitedCancelPriority;
  if (arrival->depth != 0 && prng_.Chance(1, 3))
    arrival->inherited = {{.step = "s"}, {.step = "\x07"}};
  const Job* const ended = AnyOf(oracle_.travel().entries, [](const Job& any) {
    return any.travel == Travel::kEnding && any.flow.awaits_descendants != 0;
  });
  if (ended != nullptr && arrival->entry.job == JobId())
    *arrival = {.parent = ended->id, .step = "end"};
  if (arrival->parent != JobId()) arrival->kept_bytes = static_cast<uint32_t>(prng_.Below(3));
}

// --- Parts.

const Job* RandomWorkflows::AnyOf(const std::map<JobId, Job>& jobs,
                                  const std::function<bool(const Job&)>& fits) {
  const Job* found = nullptr;
  uint64_t seen = 0;
  for (const auto& [id, job] : jobs) {
    if (fits(job) && prng_.Below(++seen) == 0) found = &job;
  }
  return found;
}

std::string_view RandomWorkflows::GroupOf(const Job& job) const {
  for (int n = 0; HasGroup(job) && n < 100; ++n) {
    const std::string name = "g" + std::to_string(n);
    if (oracle_.GroupNamed(name) == job.group) return Intern(name);
  }
  return {};
}

// Now and then just beyond a limit. Storing that many would be slow.
std::vector<std::string_view> RandomWorkflows::Steps(const Job* job) {
  static const std::string_view kMebibyte = Intern(std::string(1 << 20, 's'));
  std::vector<std::string_view> steps;
  // One command alone cannot pass the limit of rows, and few jobs have steps.
  const bool by_rows = job != nullptr && job->kin.steps > 0;
  if (job != nullptr && prng_.Chance(1, by_rows ? 5 : 40)) {
    by_rows ? steps.assign(kStepRowsMax + 1 - job->kin.steps, "s") : steps.assign(64, kMebibyte);
    return steps;
  }
  for (uint64_t n = prng_.Chance(1, 20) ? 0 : prng_.Between(1, 3); n > 0; --n) {
    steps.push_back(Intern(std::string(prng_.Between(1, 9), 's')));
  }
  return steps;
}

AddressedJob RandomWorkflows::Remembered(AddressedJob job) {
  job.digest = prng_.Next();
  return by_digest_[job.digest] = job;
}

AddressedJob RandomWorkflows::Child(JobId parent) {
  AddressedJob child = follow_up_();
  child.role = prng_.Chance(1, 4) ? JobRole::kWaitingChild : JobRole::kChild;
  JobSpec& spec = child.spec;
  spec.dedup_key = Intern(ChildKey(parent, std::to_string(prng_.Below(6))));
  if (prng_.Chance(1, 100)) {
    child.role = static_cast<JobRole>(prng_.Below(4));
    // No user can write such a key.
    if (child.role == JobRole::kPlain) spec.dedup_key = {};
    return Remembered(child);
  }
  spec.dedup_scope = DedupScope::kDone;
  spec.on_repeat = OnRepeat::kKeep;
  spec.buried = false;
  spec.past.reset();
  return by_parent_[parent].emplace_back(Remembered(child));
}

AddressedJob RandomWorkflows::EarlierChild(JobId parent) {
  const std::vector<AddressedJob>& sent = by_parent_[parent];
  return sent.empty() || prng_.Chance(1, 10) ? Child(parent) : sent[prng_.Below(sent.size())];
}

AddressedJob RandomWorkflows::CancelOf(const AddressedJob& child) {
  AddressedJob cancel = {.queue = child.queue, .bytes = "xx", .role = JobRole::kCancel};
  cancel.spec.dedup_key = child.spec.dedup_key;
  cancel.spec.dedup_scope = DedupScope::kDone;
  return Remembered(cancel);
}

// --- Commands.

CommandBody RandomWorkflows::Work() {
  const bool any_root = prng_.Chance(1, 3);
  const Job* job = AnyOf(oracle_.jobs(), [&](const Job& any) {
    return any.state == JobState::kReserved && oracle_.now() < any.due &&
           (any_root || IsInWorkflow(any));
  });
  if (job == nullptr || prng_.Chance(1, 5)) {
    job = AnyOf(oracle_.jobs(), [&](const Job& any) {
      return any.state != JobState::kReserved && (any_root || IsInWorkflow(any));
    });
    if (job == nullptr) return DeliverForeign();
    return ReserveJobCommand{job->id, Holder(), LogDuration::Seconds(30)};
  }
  const uint64_t dice = prng_.Below(10);
  if (dice < 6) return Suspend(*job);
  CompleteCommand complete = {{job->id, job->token}, static_cast<CompleteMode>(prng_.Below(3))};
  if (prng_.Chance(1, dice == 9 ? 30 : 3)) complete.follow_ups.push_back(follow_up_());
  if (dice < 9) return complete;
  complete.mode = CompleteMode::kContinue;
  complete.steps = Steps(job);
  if (prng_.Chance(1, 10)) complete.held.token = LeaseToken(job->token.value() - 1);
  return complete;
}

CompleteCommand RandomWorkflows::Suspend(const Job& job) {
  CompleteCommand suspend = {{job.id, job.token}, CompleteMode::kSuspend};
  suspend.steps = Steps(&job);
  suspend.seen_steps = job.kin.steps + (prng_.Chance(1, 10) ? 1 : 0);
  const uint64_t children = prng_.Chance(1, 6) ? 0 : prng_.Between(1, 3);
  if (prng_.Chance(children == 0 ? 40 : 1, 50)) {
    suspend.delay = LogDuration::Seconds(static_cast<int64_t>(prng_.Below(5)));
  }
  for (uint64_t n = children; n > 0; --n) {
    const JobId parent(job.id.value() + (prng_.Chance(1, 100) ? 1 : 0));
    const bool resends = job.kin.open_children != 0 && prng_.Chance(2, 3);
    AddressedJob child = resends ? EarlierChild(parent) : Child(parent);
    if (prng_.Chance(1, 8)) {
      child.queue = Intern(oracle_.QueueNameOf(job));
      child.spec.group = GroupOf(job);
    }
    suspend.follow_ups.push_back(Remembered(child));
  }
  return suspend;
}

CommandBody RandomWorkflows::Disturb() {
  const bool wants_parent = prng_.Chance(1, 2);
  const Job* const job = AnyOf(oracle_.jobs(), [&](const Job& any) {
    return wants_parent ? MayHaveChildren(any) : IsChild(any);
  });
  if (job == nullptr) return Work();
  const std::string_view queue = Intern(oracle_.QueueNameOf(*job));
  const uint64_t dice = prng_.Below(20);
  if (dice < 8) return DeleteJobCommand{{job->id}, static_cast<ReservedJobs>(dice % 2)};
  if (dice < 12) return KickJobsCommand{{job->id}};
  if (dice < 14) return KickCommand{queue, 100, KickFrom::kDelayed};
  if (dice < 16) return MoveCommand{queue, job->state, {{job->id, queue}}};
  if (dice < 18)
    return PurgeQueueCommand{queue, static_cast<uint8_t>(1 << static_cast<int>(job->state))};
  PutQueueOptionsCommand put = {queue, {}, kFieldOf<&QueueOptions::cancel_mode>};
  put.options.cancel_mode = CancelMode::kWait;
  return put;
}

CommandBody RandomWorkflows::CancelChildren() {
  CancelChildrenCommand cancel;
  for (const auto& [id, entry] : oracle_.travel().entries) {
    if (!prng_.Chance(entry.travel == Travel::kEnding ? 300 : 1, 400)) continue;
    cancel.parents.insert(cancel.parents.end(), prng_.Chance(1, 50) ? 2 : 1, id);
    for (uint64_t n = prng_.Below(4); n > 0; --n) {
      const AddressedJob child = EarlierChild(id);
      cancel.follow_ups.push_back(prng_.Chance(1, 100) ? child : CancelOf(child));
    }
  }
  return cancel.parents.empty() && prng_.Chance(9, 10) ? Work() : cancel;
}

CommandBody RandomWorkflows::DeliverForeign() {
  const ShardId from((oracle_.shard().value() + 1) % oracle_.shards());
  DeliverCommand deliver = {.from = from, .to = oracle_.shard()};
  deliver.transfer =
      oracle_.Channel(from).received.number.transfer() + (prng_.Chance(1, 10) ? 0 : 1);
  for (uint64_t n = prng_.Between(1, 3); n > 0; --n) {
    Arrival& arrival = deliver.arrivals.emplace_back();
    const uint64_t dice = prng_.Below(10);
    const bool is_reserved = prng_.Chance(1, 2);
    const Job* const job = AnyOf(oracle_.jobs(), [&](const Job& any) {
      if (dice < 4) return dice == 0 || MayHaveChildren(any);
      return IsChild(any) && (!is_reserved || any.state == JobState::kReserved);
    });
    if (job != nullptr && dice < 4) {
      arrival.parent = job->id;
      arrival.step = "end";
    } else if (job != nullptr && dice < 7) {
      arrival.job = CancelOf(EarlierChild(ParentOf(*job)));
    } else {
      arrival.job = EarlierChild(JobId(prng_.Between(1, 200)));
      arrival.depth =
          static_cast<uint32_t>(prng_.Chance(1, 3) ? kDepthMax : prng_.Below(kDepthMax + 2));
    }
  }
  return deliver;
}

}  // namespace holdfast
