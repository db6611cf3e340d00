#include "tests/sim/takeovers/slot_worker.h"

#include "absl/time/time.h"
#include "base/prng.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kSlotWorkerStep{10'000};
constexpr SimTime kSlotWorkerPoll{100'000};
// Of a call, and of the delay of a late command. Both exceed a lease and a grace.
constexpr SimTime kSlotWorkerLongest{700'000};
constexpr int kSlotWorkerTries = 3;

}  // namespace

SlotWorker::SlotWorker(uint64_t seed, const PatientClient::Surroundings& around,
                       const std::vector<std::string>* queues)
    : around_(around),
      queues_(*queues),
      client_(seed, around),
      slots_(client_.random().Between(1, 6)),
      run_(DrawMillis(300, 1'500)),
      or_lease_(client_.random().Chance(1, 2)) {}

LogDuration SlotWorker::DrawMillis(uint64_t low, uint64_t high) {
  return LogDuration::Millis(static_cast<int64_t>(client_.random().Between(low, high)));
}

void SlotWorker::Connect() {
  Prng& random = client_.random();
  const auto slot = static_cast<Slot>(random.Below(around_.setup->nodes));
  Engine* const engine = around_.engine_at(slot);
  if (engine == nullptr) return client_.Think(kSlotWorkerStep, [this] { Connect(); });
  PatientClient::Surroundings at_node = around_;
  at_node.engine_at = [this, slot](Slot) { return around_.engine_at(slot); };
  calls_.push_back({.node = PatientClient(random.Next(), std::move(at_node)), .slot = slot});
  Call* const call = &calls_.back();
  const auto hear = [this, call](const EndedLease& notice) {
    client_.Wait(SimTime(0), [this, call, notice] { Hear(call, notice); });
  };
  call->holder = engine->OpenHolder(LeasesAtClose::kExpire, hear, EndsHeard::kSlots,
                                    StreamDigest(random.Next() | 1));
  client_.Think(kSlotWorkerLongest, [this, call] { Leave(call); });
  TakeOver(call);
}

void SlotWorker::TakeOver(Call* call) {
  for (const auto& [job, token] : held_) call->leases.push_back({job, token});
  const auto confirm = [this, call] {
    if (--call->awaited > 0 || !call->is_read) return;
    previous_ = call->holder;
    Reserve(call);
  };
  call->awaited = 1;
  const uint32_t shards = around_.setup->shards;
  for (const std::string& queue : queues_) {
    if (previous_.none()) break;
    ReportCommand report = {.queue = queue, .holder = previous_};
    for (const LeaseRef& lease : call->leases) {
      const bool is_here = lease.job.value() % shards == ShardOfQueue(queue, shards).value();
      if (is_here) report.received.push_back(lease);
    }
    ++call->awaited;
    Send(call, report, confirm);
  }
  if (call->leases.empty()) return confirm();
  const AdoptCommand adopt = {
      .leases = call->leases, .holder = call->holder, .run = run_, .or_lease = or_lease_};
  Send(call, adopt, confirm);
}

void SlotWorker::Reserve(Call* call) {
  if (!call->is_read) return;
  if (held_.size() >= slots_) {
    return client_.Wait(kSlotWorkerStep, [this, call] { Reserve(call); });
  }
  ReserveRequest request;
  request.queues = queues_;
  request.max = static_cast<uint32_t>(slots_ - held_.size());
  request.wait = absl::Microseconds(kSlotWorkerPoll.count());
  request.holder = call->holder;
  call->node.TryCall(
      [&request](Engine* engine, ExecuteDone done) { engine->Reserve(request, std::move(done)); },
      kSlotWorkerPoll, [this, call](const ExecuteResult& result) { Reserved(call, result); });
}

void SlotWorker::Reserved(Call* call, const ExecuteResult& result) {
  if (!result.status.ok()) return Leave(call);
  LeaseRefs leases;
  for (const Grant& grant : result.outcome.grants) {
    leases.push_back({grant.job.id, grant.job.token});
    call->leases.push_back(leases.back());
    if (client_.random().Chance(1, 8)) Leave(call);  // this job and the rest never arrive
    if (call->is_read) Handle(leases.back());
  }
  client_.Think(kSlotWorkerPoll, [this, call, leases] { Extend(call, leases); });
  client_.Think(kSlotWorkerStep, [this, call] { Reserve(call); });
}

void SlotWorker::Extend(Call* call, const LeaseRefs& leases) {
  if (leases.empty()) return;
  Send(call, AdoptCommand{.leases = leases,
                          .holder = call->holder,
                          .run = run_,
                          .or_lease = or_lease_,
                          .only_own = true});
}

// A late adoption by an earlier call has taken the lease, so the worker must take it back.
void SlotWorker::Hear(Call* call, const EndedLease& notice) {
  if (notice.why == EndedLease::Why::kHolderClosed && Holds({notice.job, notice.token})) {
    Leave(call);
  }
}

void SlotWorker::Leave(Call* call) {
  if (!std::exchange(call->is_read, false)) return;
  Prng& random = client_.random();
  if (random.Chance(1, 4)) {
    Extend(call, call->leases);  // the node has ended the call
  } else if (!call->leases.empty()) {
    Send(call, AbandonCommand{.leases = call->leases,
                              .grace = DrawMillis(100, 400),
                              .holder = call->holder,
                              .has_arrived = random.Chance(1, 2)});
  }
  client_.Think(kSlotWorkerPoll, [this, call] {
    Engine* const engine = around_.engine_at(call->slot);
    if (engine != nullptr) engine->CloseHolder(call->holder, LeasesAtClose::kExpire);
  });
  if (random.Chance(1, 12)) {  // it dies, and a new process knows nothing
    held_.clear();
    previous_ = {};
  }
  client_.Think(random.Chance(1, 8) ? kSlotWorkerLongest : kSlotWorkerStep, [this] { Connect(); });
}

void SlotWorker::Handle(const LeaseRef& lease) {
  held_.emplace(lease.job, lease.token);
  const SimTime longest = client_.random().Chance(1, 2) ? kSlotWorkerPoll : kSlotWorkerLongest * 2;
  client_.Think(longest, [this, lease] {
    if (!Holds(lease)) return;
    CommandBody body = DeleteCommand{.leases = {lease}, .accepts_lapsed = true};
    if (client_.random().Chance(1, 10)) {
      ReleaseCommand fail;
      fail.leases = {lease};
      fail.mode = ReleaseMode::kFail;
      body = fail;
    }
    client_.Execute(body, [this, lease](const Outcome&) { held_.erase({lease.job, lease.token}); });
  });
}

void SlotWorker::Send(Call* call, const CommandBody& body, const std::function<void()>& done) {
  Prng& random = client_.random();
  client_.Think(random.Chance(1, 8) ? kSlotWorkerLongest : kSlotWorkerStep,
                [this, call, body, done] { Try(call, body, kSlotWorkerTries, done); });
  if (!random.Chance(1, 6)) return;
  client_.Think(kSlotWorkerLongest, [this, call, body] { Try(call, body, 1, [] {}); });
}

void SlotWorker::Try(Call* call, const CommandBody& body, int tries,
                     const std::function<void()>& done) {
  const auto send = [&body](Engine* engine, ExecuteDone answer) {
    engine->Execute({.request = {}, .body = body}, std::move(answer), kNoClient);
  };
  call->node.TryCall(
      send, SimTime(0), [this, call, body, tries, done](const ExecuteResult& result) {
        if (result.status.ok()) return done();
        if (tries == 1) return Leave(call);
        client_.Think(kSlotWorkerPoll,
                      [this, call, body, tries, done] { Try(call, body, tries - 1, done); });
      });
}

}  // namespace holdfast::sim
