#include "server/engine/routing/router.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "queue/model/command_traits.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"
#include "server/engine/exchange.h"
#include "server/engine/hand_out.h"
#include "server/engine/routing/late_grants.h"
#include "server/engine/routing/router_gathering.h"
#include "server/engine/routing/short_notes.h"
#include "server/engine/shard/disk_pass.h"
#include "xxhash.h"

namespace holdfast {
namespace {

// A reserve that never ends waits this long: a year.
constexpr absl::Duration kWaitMax = absl::Hours(24 * 365);
// The leases of a closed holder that could not be ended are ended so much later, so often.
constexpr int64_t kReleaseAgainMicros = 1'000'000;
constexpr int kReleaseTries = 60;

template <class Refs>
Refs Pick(const Refs& refs, const std::vector<size_t>& places) {
  Refs picked;
  for (const size_t place : places) picked.push_back(refs[place]);
  return picked;
}

Query ShareOfQuery(const Query& query, uint32_t shards) {
  const auto share = [shards](const auto& asked) -> Query {
    if constexpr (requires { asked.ShareOf(shards); }) return asked.ShareOf(shards);
    return asked;
  };
  return std::visit(share, query);
}

void MergeQueryPage(const Query& query, QueryResult* page, QueryResult* all) {
  const auto merge = [page, all](const auto& asked) {
    if constexpr (requires { asked.Merge(page, all); }) asked.Merge(page, all);
  };
  std::visit(merge, query);
  all->more |= page->more;
  all->now = std::max(all->now, page->now);
}

// False if the shards' shares were too small.
bool FinishQueryMerge(const Query& query, QueryResult* all) {
  std::ranges::sort(all->missing_shards);
  const auto finish = [all](const auto& asked) {
    if constexpr (requires { asked.Finish(all); }) return asked.Finish(all);
    return true;
  };
  return std::visit(finish, query) || !all->status.ok();
}

// An enqueue counts for its queue and for its client. Other commands count apart from enqueues, so
// producers cannot shut out the workers that would relieve the node, even on the same connection.
// Follow-ups and deliveries count apart from both: they may be large, but they are workers' too.
Admission::Users UsersOf(const Submission& submission, uint32_t shard, ClientKey client) {
  const std::string& queue = submission.queue;
  const uint64_t key = client.value();
  if (queue.empty() && submission.jobs > 0) {
    return {.first =
                XXH3_64bits_withSeed(&key, sizeof(key), client == ClientKey() ? 3 + shard : 2)};
  }
  const uint64_t sender = XXH3_64bits_withSeed(&key, sizeof(key), queue.empty() ? 1 : 0);
  if (queue.empty()) return {.first = client == ClientKey() ? shard : sender};
  Admission::Users users = {.first = XXH3_64bits(queue.data(), queue.size())};
  if (client != ClientKey()) users.second = sender;
  return users;
}

}  // namespace

Router::Router(std::vector<LeaderClientOnLoop> shards, HolderRegistry* holders,
               const Admission::Limits& limits, const EngineInfo& info, const EnqueueGate* gate)
    : shards_(std::move(shards)), holders_(holders), admission_(limits), info_(info), gate_(gate) {
  CHECK_EQ(shards_.size(), size_t{info.shards});
}

Router::~Router() = default;

uint32_t Router::ShardOfQueue(std::string_view queue) const {
  return ::holdfast::ShardOfQueue(queue, info_.shards).value();
}

void Router::Send(uint32_t shard, Submission&& submission, ClientKey client) {
  submission.permit = admission_.Admit(static_cast<int64_t>(submission.command.size()),
                                       UsersOf(submission, shard, client));
  if (!submission.permit) {
    return std::move(submission.done)(FailedResult(absl::ResourceExhaustedError(
        absl::StrCat("the node is busy: ", admission_.commands(), " commands with ",
                     admission_.bytes(), " bytes are in flight"))));
  }
  const LeaderClientOnLoop& at = shards_[shard];
  if (at.loop->IsCurrent()) return at.leader_client->Submit(std::move(submission));
  Task submit = [to = at.leader_client, submission = std::move(submission)]() mutable {
    to->Submit(std::move(submission));
  };
  // The node's own commands keep their order across threads: the close of a holder must not
  // overtake the return of its jobs.
  if (client == kNoClient) return at.loop->Post(std::move(submit));
  at.loop->PostInBatch(std::move(submit));
}

void Router::Submit(uint32_t shard, std::string command, ExecuteDone done, ClientKey client) {
  Submission submission;
  submission.command = std::move(command);
  submission.done = std::move(done);
  Send(shard, std::move(submission), client);
}

void Router::Enqueue(std::string_view queue, EnqueueEncoder command, ExecuteDone done,
                     ClientKey client) {
  const uint32_t shard = ShardOfQueue(queue);
  // A batch can be closed on a full disk.
  if (absl::Status full = gate_->Check(ShardId(shard)); !full.ok() && command.brings_jobs()) {
    return std::move(done)(FailedResult(full));
  }
  Submission submission;
  submission.jobs = static_cast<uint32_t>(command.jobs());
  submission.queue = std::string(queue);
  submission.command = std::move(command).Finish();
  submission.done = std::move(done);
  Send(shard, std::move(submission), client);
}

void Router::SubmitAdding(uint32_t shard, const Command& command, std::string_view queue,
                          ExecuteDone done, ClientKey client) {
  const auto send = [this, shard, client](const Command& admitted, std::string_view its_queue,
                                          ExecuteDone then) {
    Submission submission;
    submission.jobs = JobsAddedBy(admitted.body).count;
    submission.queue = std::string(its_queue);
    submission.command = EncodeCommand(admitted);
    submission.done = std::move(then);
    Send(shard, std::move(submission), client);
  };
  const absl::Status full =
      queue.empty() ? gate_->CheckStartedWork(ShardId(shard)) : gate_->Check(ShardId(shard));
  if (!full.ok() && StepsNeedRoom(command.body, *gate_)) return std::move(done)(FailedResult(full));
  const DiskPass pass = full.ok() || JobsAddedBy(command.body).count == 0
                            ? DiskPass::kYes
                            : DiskPassOf(command.body, *gate_);
  if (pass == DiskPass::kYes) return send(command, queue, std::move(done));
  if (pass == DiskPass::kNo) return std::move(done)(FailedResult(full));
  JudgeExchange(this, command, std::move(done), client,
                [send, full](const Command& copy, const JobView& replaced, ExecuteDone then) {
                  // A cancelled job adds no follow-up.
                  if (replaced.job.is_cancelled || FitsOnFullDisk(copy.body, replaced.job)) {
                    return send(copy, {}, std::move(then));
                  }
                  std::move(then)(FailedResult(full));
                });
}

// Sends part(places) to each shard that has items; `part` gives the command for some items.
template <class Part>
void Router::Split(const Command& whole, const std::vector<uint32_t>& shard_of_item,
                   const Part& part, ExecuteDone done, ClientKey client) {
  std::map<uint32_t, std::vector<size_t>> places;
  for (size_t i = 0; i < shard_of_item.size(); ++i) places[shard_of_item[i]].push_back(i);
  if (places.empty()) return std::move(done)(ExecuteResult());
  const auto encode = [&](Rejections rejects) {
    std::vector<ShardPart> parts;
    parts.reserve(places.size());
    for (const auto& [shard, some] : places) {
      parts.push_back(
          {shard, some, EncodeCommand({whole.request, part(some), whole.scope, rejects})});
    }
    return parts;
  };
  if (whole.rejects == Rejections()) return SubmitParts(encode({}), std::move(done), client);
  // No shard may act if another rejects its part, so all of them check first.
  auto then = [this, parts = encode({}), is_dry_run = whole.rejects.is_dry_run, client,
               done = std::move(done)](ExecuteResult checked) mutable {
    Outcome& outcome = checked.outcome;
    const bool is_rejected =
        std::ranges::count(outcome.items, OutcomeCode::kWarningRejected, &ItemOutcome::code) > 0;
    if (checked.status.ok() && !is_rejected && !is_dry_run) {
      return SubmitParts(std::move(parts), std::move(done), client);
    }
    if (absl::IsUnknown(checked.status)) {
      checked.status =
          absl::UnavailableError("a shard could not check for warnings; nothing was done");
    }
    outcome.code = is_rejected ? OutcomeCode::kWarningRejected : OutcomeCode::kOk;
    outcome.number = OutcomeNumber::OfUnknownCause();  // a sum names no cause
    outcome.items.clear();
    std::move(done)(std::move(checked));
  };
  SubmitParts(encode({.causes = whole.rejects.causes, .is_dry_run = true}), std::move(then),
              client);
}

void Router::SubmitParts(std::vector<ShardPart> parts, ExecuteDone done, ClientKey client) {
  size_t items = 0;
  for (const ShardPart& part : parts) items += part.places.size();
  auto gathering = std::make_shared<Gathering>(parts.size(), items, std::move(done));
  for (ShardPart& part : parts) {
    Submit(
        part.shard, std::move(part.command),
        [gathering, at = std::move(part.places)](const ExecuteResult& result) {
          gathering->Add(at, result);
        },
        client);
  }
}

void Router::ToAllShards(const Command& command, ExecuteDone done, ClientKey client) {
  const std::string bytes = EncodeCommand(command);
  auto gathering = std::make_shared<Gathering>(shards_.size(), 0, std::move(done));
  for (uint32_t shard = 0; shard < shards_.size(); ++shard) {
    Submit(
        shard, bytes, [gathering](ExecuteResult result) { gathering->Add({}, std::move(result)); },
        client);
  }
}

template <class Body, class Refs>
void Router::ToShardsOf(const Command& command, const Body& body, Refs Body::*refs,
                        ExecuteDone done, ClientKey client) {
  const Refs& all = body.*refs;
  if (!all.empty()) {
    const uint32_t first = ShardOf(all.front());
    const auto is_in_first = [&](const auto& ref) { return ShardOf(ref) == first; };
    if (std::all_of(all.begin() + 1, all.end(), is_in_first)) {
      return Submit(first, EncodeCommand(command), std::move(done), client);
    }
  }
  std::vector<uint32_t> shards;
  shards.reserve(all.size());
  for (const auto& ref : all) shards.push_back(ShardOf(ref));
  Split(
      command, shards,
      [&](const std::vector<size_t>& places) {
        Body some = body;
        some.*refs = Pick(body.*refs, places);
        if constexpr (std::is_same_v<Body, DeleteCommand>) {
          if (!body.results.empty()) some.results = Pick(body.results, places);
        }
        return some;
      },
      std::move(done), client);
}

template <class Body>
bool Router::IsAnyShardFull(const Body& body) const {
  const auto is_full = [this](const auto& job_or_lease) {
    return !gate_->CheckStartedWork(ShardId(ShardOf(job_or_lease))).ok();
  };
  if constexpr (kTraitsOf<Body>.route == CommandRoute::kByHeld) {
    return is_full(body.held);
  } else if constexpr (kTraitsOf<Body>.route == CommandRoute::kByJobIds) {
    return std::any_of(body.jobs.begin(), body.jobs.end(), is_full);
  } else {
    return std::any_of(body.leases.begin(), body.leases.end(), is_full);
  }
}

void Router::Execute(const Command& command, ExecuteDone done, ClientKey client) {
  const RequestIdentity& request = command.request;
  std::visit(
      [&](const auto& body) {
        using Body = std::decay_t<decltype(body)>;
        if constexpr (requires { HasLongNote(body); }) {
          if (HasLongNote(body) && IsAnyShardFull(body)) {
            return Execute(
                {.request = request, .body = WithoutLongNotes(body), .scope = command.scope},
                std::move(done), client);
          }
        }
        constexpr CommandRoute kRoute = kTraitsOf<Body>.route;
        if constexpr (std::is_same_v<Body, AdoptCommand>) {
          for (const LeaseRef& lease : body.leases)
            holder_shards_.Note(body.holder, ShardOf(lease));
        }
        if constexpr (kRoute == CommandRoute::kByLeases) {
          ToShardsOf(command, body, &Body::leases, std::move(done), client);
        } else if constexpr (kRoute == CommandRoute::kByJobIds) {
          ToShardsOf(command, body, &Body::jobs, std::move(done), client);
        } else if constexpr (kRoute == CommandRoute::kLeasingJob) {
          Body now = body;
          now.holder = holders_->CurrentHolder(body.holder);
          Submit(
              ShardOf(body.job),
              EncodeCommand({.request = request, .body = std::move(now), .scope = command.scope}),
              Leasing(body.holder, ShardOf(body.job), WithoutEndedLeases(std::move(done))), client);
        } else if constexpr (kRoute == CommandRoute::kByQueue) {
          if constexpr (kTraitsOf<Body>.adds == CommandAdds::kJobs) {
            SubmitAdding(ShardOfQueue(body.queue), command, body.queue, std::move(done), client);
          } else {
            Submit(ShardOfQueue(body.queue), EncodeCommand(command), std::move(done), client);
          }
        } else if constexpr (kRoute == CommandRoute::kByJobOrQueue) {
          SubmitAdding(body.job == JobId() ? ShardOfQueue(body.queue) : ShardOf(body.job), command,
                       body.follow_ups.empty() ? "" : body.queue, std::move(done), client);
        } else if constexpr (kRoute == CommandRoute::kByHeld) {
          SubmitAdding(ShardOf(body.held), command, {}, std::move(done), client);
        } else if constexpr (kRoute == CommandRoute::kToShard) {
          if (body.to.value() < shards_.size()) {
            SubmitAdding(body.to.value(), command, {}, std::move(done), client);
          } else {
            std::move(done)(FailedResult(
                absl::InvalidArgumentError(absl::StrCat("there is no shard ", body.to.value()))));
          }
        } else if constexpr (std::is_same_v<Body, PutCatalogCommand>) {
          CHECK_LT(body.shard.value(), shards_.size());
          Submit(body.shard.value(), EncodeCommand(command), std::move(done));
        } else if constexpr (kRoute == CommandRoute::kFirstShard) {
          Submit(0, EncodeCommand(command), std::move(done));
        } else if constexpr (kRoute == CommandRoute::kAllShards) {
          ToAllShards(command, std::move(done), client);
        } else {
          static_assert(kRoute == CommandRoute::kNotRouted);
          std::move(done)(FailedResult(absl::InvalidArgumentError(
              "this command does not come from a frontend through Execute")));
        }
      },
      command.body);
}

ReserveId Router::Reserve(ReserveRequest request, ExecuteDone done) {
  if (draining_.load(std::memory_order_relaxed)) request.wait = absl::ZeroDuration();
  request.wait = std::min(request.wait, kWaitMax);
  request.holder = holders_->CurrentHolder(request.holder);
  CHECK(!request.queues.empty());
  if (request.queues.size() > 1) {
    std::sort(request.queues.begin(), request.queues.end());
    request.queues.erase(std::unique(request.queues.begin(), request.queues.end()),
                         request.queues.end());
  }
  if (request.queues.size() > 1) request.turn = queue_turns_.Next(request.queues);
  const uint64_t n = ++reserves_;
  const uint32_t first = ShardOfQueue(request.queues.front());
  done = Leasing(request.holder, first, WithoutEndedLeases(std::move(done)));
  const bool in_one =
      std::all_of(request.queues.begin() + 1, request.queues.end(),
                  [&](const std::string& queue) { return ShardOfQueue(queue) == first; });
  // The shard is in the low bits, S for a reserve that takes several steps.
  const bool at_once = in_one && !request.request.has_digest();
  const ReserveId id(n * (shards_.size() + 1) + (at_once ? first : shards_.size()));
  if (!at_once) {
    ReserveInSteps(id, std::move(request), std::move(done));
    return id;
  }
  auto waiter = std::make_unique<Waiter>();
  waiter->id = id;
  waiter->deadline_micros =
      shards_[first].loop->MonotonicMicros() + absl::ToInt64Microseconds(request.wait);
  waiter->request = std::move(request);
  waiter->done = std::move(done);
  // Also from the shard's own loop: it may be in the middle of waking those who wait longer.
  shards_[first].loop->Post(
      [to = shards_[first].leader_client, waiter = std::move(waiter)]() mutable {
        to->Reserve(std::move(waiter));
      });
  return id;
}

void Router::ReserveInSteps(ReserveId id, ReserveRequest request, ExecuteDone done) {
  std::map<uint32_t, MultiReserve::Part> parts;
  for (const std::string& queue : request.queues) {
    const uint32_t shard = ShardOfQueue(queue);
    MultiReserve::Part& part = parts[shard];
    part.at = shards_[shard];
    part.queues.push_back(queue);
  }
  std::vector<MultiReserve::Part> list;
  for (auto& [shard, part] : parts) {
    holder_shards_.Note(request.holder, shard);
    list.push_back(std::move(part));
  }
  // A session counts the requests of one shard only.
  if (!request.request.has_digest()) request.request = RequestIdentity();
  const RequestIdentity reserve = request.request;
  auto multi = std::make_shared<MultiReserve>(
      id, std::move(request), std::move(list),
      [this, reserve](const Outcome& outcome) { GiveBack(outcome.grants, reserve); },
      [this, id, done = std::move(done)](ExecuteResult&& result) mutable {
        {
          absl::MutexLock lock(&mutex_);
          multi_reserves_.erase(id);
        }
        std::move(done)(std::move(result));
      });
  {
    absl::MutexLock lock(&mutex_);
    multi_reserves_.emplace(id, multi);
  }
  multi->Start();
}

void Router::GiveBack(const std::vector<Grant>& grants, const RequestIdentity& reserve) {
  Execute(
      ReturnCommand(grants, reserve), [](ExecuteResult) {}, kNoClient);
}

ExecuteDone Router::WithoutEndedLeases(ExecuteDone done) {
  return [this, done = std::move(done)](ExecuteResult&& result) mutable {
    if (HasEndedLease(result)) GiveBack(TakeEndedLeases(&result), {});
    std::move(done)(std::move(result));
  };
}

void Router::CancelReserve(ReserveId id) {
  const uint64_t where = id.value() % (shards_.size() + 1);
  if (where < shards_.size()) {
    shards_[where].loop->Post([to = shards_[where].leader_client, id] { to->CancelReserve(id); });
    return;
  }
  std::shared_ptr<MultiReserve> multi;
  {
    absl::MutexLock lock(&mutex_);
    const auto it = multi_reserves_.find(id);
    if (it == multi_reserves_.end()) return;
    multi = it->second;
  }
  multi->Cancel();
}

std::optional<uint32_t> Router::ShardOfRoute(const QueryRoute& route) const {
  if (const auto* job = std::get_if<JobId>(&route)) return ShardOf(*job);
  if (const auto* shard = std::get_if<ShardId>(&route)) return shard->value();
  const auto* name = std::get_if<std::string_view>(&route);
  if (name == nullptr) return std::nullopt;
  const std::optional<LaneEnds> lane = ParseLaneName(*name);
  return lane.has_value() ? ShardOfLaneEnd(lane->source, info_.shards).value()
                          : ShardOfQueue(*name);
}

void Router::Ask(Query query, QueryDone done) {
  const std::optional<uint32_t> only = ShardOfRoute(TraitsOfQuery(query).route);
  if (!only.has_value())
    return AskAllShards(query, ShareOfQuery(query, info_.shards), std::move(done));
  const uint32_t shard = *only;
  CHECK_LT(shard, shards_.size());
  shards_[shard].loop->Post(
      [to = shards_[shard].leader_client->reader(), query = std::move(query),
       done = std::move(done)]() mutable { to->Ask(std::move(query), std::move(done)); });
}

WaitId Router::WaitForJob(JobWait wait, QueryDone done) {
  const absl::StatusOr<size_t> queue_share = wait_limits_.Enter(wait.client);
  if (!queue_share.ok()) {
    std::move(done)(FailedQuery(queue_share.status()));
    return WaitId();
  }
  QueryDone leave = [this, client = wait.client,
                     done = std::move(done)](QueryResult result) mutable {
    wait_limits_.Leave(client);
    std::move(done)(std::move(result));
  };
  wait.wait = std::clamp(wait.wait, absl::ZeroDuration(), kWaitMax);
  const uint32_t shard = ShardOf(wait.job);
  const WaitId id(++waits_ * shards_.size() + shard);
  shards_[shard].loop->Post([to = shards_[shard].leader_client->reader(), id,
                             wait = std::move(wait), share = *queue_share,
                             leave = std::move(leave)]() mutable {
    to->AddWait(id, std::move(wait), share, std::move(leave));
  });
  return id;
}

void Router::CancelWait(WaitId id) {
  const LeaderClientOnLoop& at = shards_[id.value() % shards_.size()];
  at.loop->Post([to = at.leader_client->reader(), id] { to->CancelWait(id); });
}

void Router::AskAllShards(const Query& query, const Query& share, QueryDone done) {
  struct Lists {
    Query query;
    absl::Mutex mutex;
    size_t left ABSL_GUARDED_BY(mutex) = 0;
    bool has_part ABSL_GUARDED_BY(mutex) = false;
    QueryResult result ABSL_GUARDED_BY(mutex);
    QueryDone done;
  };
  auto lists = std::make_shared<Lists>();
  lists->query = query;
  lists->done = std::move(done);
  {
    absl::MutexLock lock(&lists->mutex);
    lists->left = shards_.size();
  }
  for (uint32_t shard = 0; shard < shards_.size(); ++shard) {
    const LeaderClientOnLoop& at = shards_[shard];
    at.loop->Post([this, to = at.leader_client->reader(), share, lists, shard] {
      to->Ask(share, [this, lists, shard](QueryResult part) {
        absl::MutexLock lock(&lists->mutex);
        QueryResult& all = lists->result;
        // A list without any shard is a failure.
        const bool is_left_out = absl::IsUnavailable(part.status) &&
                                 TraitsOfQuery(lists->query).partial &&
                                 all.missing_shards.size() + 1 < shards_.size();
        is_left_out ? all.missing_shards.push_back(ShardId(shard)) : all.status.Update(part.status);
        MergeQueryPage(lists->query, &part, &all);
        if (!is_left_out) {
          const bool is_first = !std::exchange(lists->has_part, true);
          all.defaults_differ |= !is_first && part.default_retry != all.default_retry;
          all.default_retry = part.default_retry;
        }
        if (--lists->left > 0) return;
        if (FinishQueryMerge(lists->query, &all)) return std::move(lists->done)(std::move(all));
        AskAllShards(lists->query, lists->query, std::move(lists->done));
      });
    });
  }
}

Holder Router::OpenHolder(LeasesAtClose leases, LeaseEndedFn ended, EndsHeard heard,
                          StreamDigest digest) {
  const Holder holder = holders_->Open(leases, std::move(ended), heard, digest);
  holder_shards_.Open(holder);
  return holder;
}

void Router::CloseHolder(Holder holder, LeasesAtClose leases) {
  holders_->Close(holder);
  const std::vector<uint32_t> shards = holder_shards_.Close(holder, leases);
  // A holder that was opened with kRelease closes with kExpire only if it holds nothing.
  if (leases == LeasesAtClose::kExpire && !holder.outlives_node()) return;
  for (const uint32_t shard : shards) ReleaseLeases(shard, holder, leases, kReleaseTries);
}

// A close may overtake a reserve of its holder. The shard then refuses the reserve, unless more
// than kClosedHoldersMax other holders have closed in between.
ExecuteDone Router::Leasing(const Holder& holder, uint32_t shard, ExecuteDone done) {
  HolderShards::Fate fate = holder_shards_.Note(holder, shard);
  if (fate == nullptr) return done;
  return [this, holder, fate = std::move(fate),
          done = std::move(done)](ExecuteResult&& result) mutable {
    if (const LeasesAtClose leases = fate->load(); leases != LeasesAtClose::kExpire) {
      std::set<uint32_t> granting;
      for (const Grant& grant : result.outcome.grants) granting.insert(ShardOf(grant.job.id));
      for (const uint32_t at : granting) ReleaseLeases(at, holder, leases, kReleaseTries);
    }
    std::move(done)(std::move(result));
  };
}

void Router::ReleaseLeases(uint32_t shard, Holder holder, LeasesAtClose leases, int tries) {
  Executor* const loop = shards_[shard].loop;
  const auto again = [=, this](const ExecuteResult& result) {
    if (result.status.ok() || tries == 1) return;
    loop->Post([=, this] {
      loop->RunAt(loop->MonotonicMicros() + kReleaseAgainMicros,
                  [=, this] { ReleaseLeases(shard, holder, leases, tries - 1); });
    });
  };
  const auto close = [=, this](HolderEnd end) {
    // What it held as an earlier run is nobody's already.
    const CloseHolderCommand command{holders_->CurrentHolder(holder), end};
    Submit(shard, EncodeCommand({.request = {}, .body = command}), again);
  };
  if (leases == LeasesAtClose::kRelease) return close(HolderEnd::kOrderly);
  // Posted even on the loop, so that it follows the commands that other threads have posted.
  const HolderEnd end = leases == LeasesAtClose::kLose ? HolderEnd::kLost : HolderEnd::kLeft;
  loop->Post([close, end] { close(end); });
}

EngineInfo Router::Info() const {
  EngineInfo info = info_;
  info.serving = serving_.load(std::memory_order_relaxed);
  info.level = level_.load(std::memory_order_relaxed);
  return info;
}

void Router::Drain() {
  draining_.store(true, std::memory_order_relaxed);
  for (const LeaderClientOnLoop& at : shards_) {
    at.loop->Post([to = at.leader_client] {
      to->Drain();
      to->shard()->Drain();
    });
  }
}

}  // namespace holdfast
