#include "server/cluster/moves/placement_agent.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "queue/model/feature_level.h"
#include "queue/tables/catalog.h"
#include "server/cluster/ailments/ailment_notices.h"
#include "server/cluster/moves/node_replicas.h"
#include "server/cluster/moves/paced_task.h"
#include "server/cluster/moves/ping_codec.h"
#include "server/cluster/moves/pinger.h"
#include "server/cluster/moves/placement_catalog.h"
#include "server/cluster/moves/planner_driver.h"
#include "server/cluster/moves/surveyor.h"
#include "server/cluster/moves/table_exchange.h"
#include "server/cluster/moves/table_holder.h"
#include "server/cluster/placement/placement_codec.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

constexpr int64_t kAgentRoundMicros = 1'000'000;
constexpr int64_t kPublishFactsPauseMicros = 20'000;
constexpr int64_t kSameProblemPauseMicros = 60'000'000;
constexpr size_t kAgentCallsMax = 256;
constexpr size_t kSurveyRepliesMax = 4 * kMembersMax;
constexpr int kChangeAttemptsMax = 8;

absl::Status AgentNotRunning() {
  return absl::UnavailableError("this node is starting or stopping. Ask another one");
}

}  // namespace

class PlacementAgent::Impl {
 public:
  Impl(Options options, Parts parts);

  Executor* loop() const { return loop_; }

  void Start(Engine* engine);
  void Stop();
  void Handle(NodeId from, const std::string& request, Reply reply);
  void OnConnected(NodeId node) {
    FollowMembers();
    pinger_.OnConnected(node);
  }
  void OnDisconnected(NodeId node) { pinger_.OnDisconnected(node); }
  void OnBrokenLink(NodeId node, NodeId via);
  void OnLeadersChanged();
  void Ask(Surveyed done);
  void Change(PlacementChange change, Effect effect, Surveyed done);

  std::shared_ptr<const PlacementTable> table() const {
    absl::MutexLock lock(&mutex_);
    return table_;
  }
  std::shared_ptr<const ClusterFacts> facts() const {
    absl::MutexLock lock(&mutex_);
    return facts_;
  }

 private:
  enum class Phase : uint8_t { kNew, kRunning, kStopped };
  struct Changing {
    PlacementChange change;
    Effect effect = Effect::kApply;
    Surveyed done = nullptr;
    Survey survey = {};
    int attempts = 0;
  };

  Pinger::Parts PingerParts();
  TableHolder::Parts HolderParts();
  TableExchange::Parts ExchangeParts();
  NodeReplicas::Parts ReplicasParts();

  // False: the node has nothing to do by itself.
  bool IsActive() const;
  bool NeedsLooks() const;
  std::optional<PlannerDriver::Lead> LeadOfFirstShard() const;
  void Tick();
  void CheckDisk();
  void OnAilments(NodeId node, const Ailments& ailments);
  void FollowMembers();
  void OnPeerChange(NodeId node);
  void PassClaims(NodeId node);
  void OnFollowed();
  void OnAdopted();
  void OnSeen(uint64_t version, LoopReplicas::Seen seen);
  void OnProblem(const absl::Status& status);
  void Publish();

  // Counts the call until it is answered. nullptr: it was refused, and has its answer.
  Surveyed Admit(Surveyed done);
  void TakeSurvey(Surveyed done);
  void TryChange(std::unique_ptr<Changing> call);
  void WriteChange(std::unique_ptr<Changing> call, const PlacementCatalog::Entry& read);

  const NodeId self_;
  const Parts parts_;
  Executor* const loop_;
  const uint32_t shards_;

  Phase phase_ = Phase::kNew;
  Membership::View members_;
  Pinger pinger_;
  TableHolder holder_;
  TableExchange exchange_;
  NodeReplicas replicas_;
  Surveyor surveyor_;
  PacedTask publish_;
  AilmentNotices notices_;
  DiskCheck disk_check_;
  // From Start on.
  std::unique_ptr<PlacementCatalog> catalog_;
  std::unique_ptr<PlannerDriver> driver_;

  int64_t next_round_micros_ = 0;
  bool was_placed_ = false;
  bool owes_report_ = false;  // the planner is to get the next look at once
  NodeId planner_;            // the last peer that began to plan
  size_t calls_ = 0;
  absl::Status last_problem_;
  int64_t last_problem_micros_ = 0;

  mutable absl::Mutex mutex_;
  std::shared_ptr<const PlacementTable> table_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const ClusterFacts> facts_ ABSL_GUARDED_BY(mutex_);
};

PlacementAgent::Impl::Impl(Options options, Parts parts)
    : self_(options.self),
      parts_(std::move(parts)),
      loop_(parts_.shards.at(0).loop),
      shards_(static_cast<uint32_t>(parts_.shards.size())),
      pinger_({.self = self_,
               .incarnation = options.incarnation,
               .zone = options.zone,
               .client_address = options.client_address,
               .shards = shards_},
              PingerParts()),
      holder_(std::move(options.stored), shards_, HolderParts()),
      exchange_(ExchangeParts()),
      replicas_(self_, ReplicasParts()),
      surveyor_({loop_, self_, &pinger_, &replicas_, &exchange_}),
      publish_(loop_, [this] { Publish(); }),
      notices_({.self = self_,
                .forwarder = parts_.forwarder,
                .peers_up = [this] { return pinger_.PeersUp(); },
                .on_news = [this](NodeId node, const Ailments& now) { OnAilments(node, now); }}),
      disk_check_({.loop = loop_,
                   .forwarder = parts_.forwarder,
                   .disk = parts_.checked_disk,
                   .peers_up = [this] { return pinger_.PeersUp(); }}),
      was_placed_(holder_.adopted()->is_placed()) {
  pinger_.SetPlacementVersion(holder_.adopted()->version);
  replicas_.SetVersion(holder_.adopted()->version);
  Publish();
  replicas_.Follow(holder_.followed(), parts_.membership->Get());
}

Pinger::Parts PlacementAgent::Impl::PingerParts() {
  return {.loop = loop_,
          .forwarder = parts_.forwarder,
          .on_heard = parts_.on_heard,
          .on_change = [this](NodeId node) { OnPeerChange(node); },
          .on_report = [this] { driver_->OnReport(); }};
}

TableHolder::Parts PlacementAgent::Impl::HolderParts() {
  return {.loop = loop_,
          .save = parts_.save,
          .on_followed = [this] { OnFollowed(); },
          .on_adopted = [this] { OnAdopted(); },
          .on_problem = [this](const absl::Status& status) { OnProblem(status); }};
}

TableExchange::Parts PlacementAgent::Impl::ExchangeParts() {
  return {.loop = loop_,
          .forwarder = parts_.forwarder,
          .membership = parts_.membership,
          .pinger = &pinger_,
          .holder = &holder_,
          .on_fetched =
              [this] {
                FollowMembers();
                surveyor_.OnFetched();
              },
          .on_problem = [this](const absl::Status& status) { OnProblem(status); }};
}

NodeReplicas::Parts PlacementAgent::Impl::ReplicasParts() {
  return {.shards = parts_.shards,
          .on_seen = [this](uint64_t version,
                            LoopReplicas::Seen seen) { OnSeen(version, std::move(seen)); },
          .on_drop = parts_.on_drop};
}

void PlacementAgent::Impl::Start(Engine* engine) {
  if (phase_ != Phase::kNew) return;
  phase_ = Phase::kRunning;
  catalog_ = std::make_unique<PlacementCatalog>(loop_, engine);
  driver_ = std::make_unique<PlannerDriver>(PlannerDriver::Parts{
      .loop = loop_,
      .shards = shards_,
      .pinger = &pinger_,
      .holder = &holder_,
      .exchange = &exchange_,
      .catalog = catalog_.get(),
      .lead = [this] { return LeadOfFirstShard(); },
      .members =
          [this] {
            FollowMembers();
            return members_;
          },
      .on_planning = [this] { replicas_.Look(); },
      .on_problem = [this](const absl::Status& status) { OnProblem(status); }});
  replicas_.Start();
  Tick();
}

void PlacementAgent::Impl::Stop() {
  if (std::exchange(phase_, Phase::kStopped) == Phase::kStopped) return;
  pinger_.Stop();
  exchange_.Stop();
  holder_.Stop();
  surveyor_.Stop();
  replicas_.Stop();
}

bool PlacementAgent::Impl::IsActive() const {
  return phase_ == Phase::kRunning && members_->level >= kLevelOfPlacement &&
         (members_->members.size() > 1 || IsPlacementInUse(*holder_.latest()));
}

bool PlacementAgent::Impl::NeedsLooks() const {
  return holder_.followed()->is_placed() || driver_->is_planning() || pinger_.HasPlanner();
}

std::optional<PlannerDriver::Lead> PlacementAgent::Impl::LeadOfFirstShard() const {
  const ShardParts& first = parts_.shards.front();
  if (!IsActive() || !first.group->leading()) return std::nullopt;
  const std::optional<raft::Status> status = first.group->GetStatus();
  if (!status.has_value()) return std::nullopt;
  return PlannerDriver::Lead{
      .term = status->hard_state.term,
      .stamp = first.leader_client->shard()->machine().catalog().StampOf(kPlacementSection)};
}

void PlacementAgent::Impl::Tick() {
  if (phase_ != Phase::kRunning) return;
  FollowMembers();
  const int64_t now = loop_->MonotonicMicros();
  loop_->RunAt(now + (IsActive() ? Pinger::kTickMicros : kAgentRoundMicros), [this] { Tick(); });
  if (now >= next_round_micros_) {
    next_round_micros_ = now + kAgentRoundMicros;
    if (NeedsLooks()) replicas_.Look();
    if (IsActive()) {
      pinger_.SetDisk(parts_.disk());
      driver_->Wake();
      publish_.Request();
    }
  }
  pinger_.Tick();
  exchange_.Tick();
  CheckDisk();
  notices_.Tick();
}

// With fewer than three nodes, a majority needs every disk.
void PlacementAgent::Impl::CheckDisk() {
  const bool has_rivals = IsActive() && members_->members.size() >= 3;
  if (has_rivals) disk_check_.Tick();
  notices_.SetOwn({.has_sick_disk = has_rivals && disk_check_.is_sick(),
                   .broken_links = notices_.own().broken_links});
}

void PlacementAgent::Impl::OnBrokenLink(NodeId node, NodeId via) {
  Ailments own = notices_.own();
  std::erase(own.broken_links, node);
  if (via != NodeId())
    own.broken_links.insert(std::ranges::upper_bound(own.broken_links, node), node);
  if (phase_ == Phase::kRunning) notices_.SetOwn(std::move(own));
}

void PlacementAgent::Impl::OnAilments(NodeId node, const Ailments& ailments) {
  const auto before = pinger_.Facts().find(node);
  const bool is_news = before != pinger_.Facts().end() &&
                       before->second.ailments.has_sick_disk != ailments.has_sick_disk;
  pinger_.SetAilments(node, ailments);
  if (is_news && parts_.on_sick_disks) parts_.on_sick_disks(node, pinger_.Facts());
}

void PlacementAgent::Impl::FollowMembers() {
  if (phase_ != Phase::kRunning) return;
  Membership::View members = parts_.membership->Get();
  if (members == members_) return;
  members_ = std::move(members);
  pinger_.SetMembers(*members_);
  replicas_.Follow(holder_.followed(), members_);
  publish_.Request();
  // Nodes without a replica of shard 0 have no other way to learn of it.
  if (was_placed_ && parts_.shards.front().group->leading()) pinger_.PromptAll();
}

void PlacementAgent::Impl::Handle(NodeId from, const std::string& request, Reply reply) {
  CHECK(loop_->IsCurrent());
  if (phase_ != Phase::kRunning) return std::move(reply)(std::make_shared<const std::string>());
  FollowMembers();
  if (const std::optional<TablesRequest> tables = DecodeTablesRequest(request)) {
    return std::move(reply)(std::make_shared<const std::string>(exchange_.Serve(*tables)));
  }
  if (const std::optional<Ailments> ailments = DecodeAilments(request)) {
    notices_.OnNotice(from, *ailments);
    return std::move(reply)(std::make_shared<const std::string>());
  }
  if (IsRequestOfKind(request, RequestKind::kSyncDisk, RequestKind::kSyncDisk)) {
    return disk_check_.AfterSync([reply = std::move(reply)]() mutable {
      std::move(reply)(
          std::make_shared<const std::string>(1, static_cast<char>(RequestKind::kSyncDisk)));
    });
  }
  std::optional<Ping> ping = DecodePing(request, shards_);
  if (!ping.has_value()) return std::move(reply)(std::make_shared<const std::string>());
  const bool surveys = ping->surveys;
  pinger_.OnRequest(from, *std::move(ping));
  if (!surveys || replicas_.waiting() >= kSurveyRepliesMax) {
    return std::move(reply)(pinger_.ReplyTo(from, Pinger::Occasion::kRoutine));
  }
  replicas_.Look([this, from, reply = std::move(reply)]() mutable {
    std::move(reply)(pinger_.ReplyTo(from, Pinger::Occasion::kSurvey));
  });
}

void PlacementAgent::Impl::OnLeadersChanged() {
  if (!IsActive()) return;
  if (was_placed_) replicas_.Look();
  driver_->Wake();
}

void PlacementAgent::Impl::OnPeerChange(NodeId node) {
  if (phase_ != Phase::kRunning) return;
  publish_.Request();
  PassClaims(node);
  exchange_.Consider(node);
  const Pinger::Said* const said = pinger_.SaidBy(node);
  if (said == nullptr || !said->plans) {
    if (planner_ == node) planner_ = NodeId();
  } else if (std::exchange(planner_, node) != node) {
    owes_report_ = true;
    replicas_.Look();
  }
}

void PlacementAgent::Impl::PassClaims(NodeId node) {
  const Pinger::Said* const said = pinger_.SaidBy(node);
  if (said == nullptr || !was_placed_) return replicas_.SetClaims(node, ReplicaId(), {});
  replicas_.SetClaims(node, said->replica, said->leads);
}

void PlacementAgent::Impl::OnFollowed() {
  FollowMembers();
  replicas_.Follow(holder_.followed(), members_);
  const bool is_placed = holder_.followed()->is_placed();
  if (std::exchange(was_placed_, is_placed) == is_placed) return;
  for (const NodeId node : pinger_.PeersUp()) PassClaims(node);
  replicas_.Look();
}

// Only the nodes that share a move hear of a new table at once. The routine pings reach the others
// within a second, so that a table does not cost a ping for every pair of nodes.
void PlacementAgent::Impl::OnAdopted() {
  const PlacementTable& table = *holder_.adopted();
  pinger_.SetPlacementVersion(table.version);
  replicas_.SetVersion(table.version);
  Publish();
  const bool plans = driver_->is_planning();
  bool is_moving = false;
  for (const PlacementRow& row : table.rows) {
    if (!row.is_open()) continue;
    is_moving |= row.Names(self_);
    if (!plans && !row.Names(self_)) continue;
    for (const NodeId node : row.voters) pinger_.Prompt(node);
    for (const NodeId node : row.outgoing) pinger_.Prompt(node);
  }
  if (is_moving) {
    owes_report_ = true;
    replicas_.Look();
  }
  driver_->Wake();
  if (parts_.on_adopted) parts_.on_adopted(table);
}

void PlacementAgent::Impl::OnSeen(uint64_t version, LoopReplicas::Seen seen) {
  const std::vector<ReplicaFacts>& before = pinger_.Facts().at(self_).replicas;
  const bool is_news = owes_report_ || !std::ranges::equal(before, seen.replicas, HaveSameShape);
  // A look that began before the latest table is followed by another.
  if (version == holder_.adopted()->version) owes_report_ = false;
  pinger_.SetReport({.version = version, .replicas = std::move(seen.replicas)});
  if (!was_placed_) seen.leads.clear();
  pinger_.SetLeads(std::move(seen.leads));
  if (is_news) pinger_.PromptPlanners();
  driver_->OnReport();
}

void PlacementAgent::Impl::OnProblem(const absl::Status& status) {
  const int64_t now = loop_->MonotonicMicros();
  if (phase_ != Phase::kRunning || !parts_.on_problem) return;
  if (status == last_problem_ && now - last_problem_micros_ < kSameProblemPauseMicros) return;
  last_problem_ = status;
  last_problem_micros_ = now;
  parts_.on_problem(status);
}

void PlacementAgent::Impl::Publish() {
  publish_.Pause(kPublishFactsPauseMicros);
  auto facts = std::make_shared<ClusterFacts>();
  for (const auto& [node, known] : pinger_.Facts()) {
    facts->emplace_hint(facts->end(), node,
                        NodeFacts{.is_up = known.is_up,
                                  .for_micros = known.for_micros,
                                  .was_heard = known.was_heard,
                                  .zone = known.zone,
                                  .client_address = known.client_address,
                                  .disk = known.disk,
                                  .placement_version = known.placement_version,
                                  .ailments = known.ailments});
  }
  absl::MutexLock lock(&mutex_);
  table_ = holder_.adopted();
  facts_ = std::move(facts);
}

PlacementAgent::Surveyed PlacementAgent::Impl::Admit(Surveyed done) {
  FollowMembers();
  absl::Status refusal;
  if (phase_ != Phase::kRunning) {
    refusal = AgentNotRunning();
  } else if (members_->level < kLevelOfPlacement) {
    refusal = absl::FailedPreconditionError(absl::StrCat(
        "placement needs feature level ", kLevelOfPlacement.value(), ", and the cluster has level ",
        members_->level.value(), ". Upgrade all nodes, and then run: holdfast cluster upgrade"));
  } else if (calls_ >= kAgentCallsMax) {
    refusal = absl::ResourceExhaustedError(
        absl::StrCat(calls_, " calls about placement already wait at this node. Try again later"));
  }
  if (!refusal.ok()) {
    std::move(done)(refusal);
    return nullptr;
  }
  ++calls_;
  return [this, done = std::move(done)](absl::StatusOr<Survey> survey) mutable {
    --calls_;
    std::move(done)(std::move(survey));
  };
}

void PlacementAgent::Impl::TakeSurvey(Surveyed done) {
  pinger_.SetDisk(parts_.disk());
  surveyor_.Ask([this, done = std::move(done)](const ClusterFacts& facts) mutable {
    if (phase_ != Phase::kRunning) return std::move(done)(AgentNotRunning());
    std::move(done)(Survey{holder_.latest(), members_, facts, shards_});
  });
}

void PlacementAgent::Impl::Ask(Surveyed done) {
  if (Surveyed admitted = Admit(std::move(done))) TakeSurvey(std::move(admitted));
}

void PlacementAgent::Impl::Change(PlacementChange change, Effect effect, Surveyed done) {
  auto call = std::make_unique<Changing>(
      Changing{.change = std::move(change), .effect = effect, .done = Admit(std::move(done))});
  if (call->done == nullptr) return;
  TakeSurvey([this, call = std::move(call)](absl::StatusOr<Survey> survey) mutable {
    if (!survey.ok()) return std::move(call->done)(survey.status());
    call->survey = *std::move(survey);
    TryChange(std::move(call));
  });
}

void PlacementAgent::Impl::TryChange(std::unique_ptr<Changing> call) {
  ++call->attempts;
  catalog_->Read(
      [this, call = std::move(call)](const absl::StatusOr<PlacementCatalog::Entry>& read) mutable {
        if (phase_ != Phase::kRunning) return std::move(call->done)(AgentNotRunning());
        const absl::Status status = read.ok() ? holder_.Offer(read->table) : read.status();
        if (!status.ok()) return std::move(call->done)(status);
        WriteChange(std::move(call), *read);
      });
}

void PlacementAgent::Impl::WriteChange(std::unique_ptr<Changing> call,
                                       const PlacementCatalog::Entry& read) {
  // This is the catalog's table, except for a founder's wish or after a restore. If it is later
  // because of another writer, the write is refused.
  const TableHolder::Table before = call->survey.table = holder_.latest();
  absl::StatusOr<PlacementTable> next = ChangedPlacement(call->survey.AsCase(), call->change);
  if (!next.ok()) return std::move(call->done)(next.status());
  const auto table = std::make_shared<const PlacementTable>(*std::move(next));
  call->survey.table = table;
  if (call->effect == Effect::kDryRun || table->version == before->version) {
    return std::move(call->done)(std::move(call->survey));
  }
  catalog_->Write(read, *table, [this, call = std::move(call)](const absl::Status& status) mutable {
    if (absl::IsAborted(status) && call->attempts < kChangeAttemptsMax) {
      return TryChange(std::move(call));
    }
    const absl::Status offered = status.ok() ? holder_.Offer(*call->survey.table) : status;
    if (!offered.ok()) return std::move(call->done)(offered);
    // Once this node advertises the table, a survey at any node finds it.
    holder_.AfterSave([this, call = std::move(call)] {
      pinger_.PromptAll();
      std::move(call->done)(std::move(call->survey));
    });
  });
}

PlacementAgent::PlacementAgent(Options options, Parts parts)
    : impl_(std::make_unique<Impl>(std::move(options), std::move(parts))) {}

PlacementAgent::~PlacementAgent() = default;

void PlacementAgent::Start(Engine* engine) {
  impl_->loop()->Post([impl = impl_.get(), engine] { impl->Start(engine); });
}

void PlacementAgent::Stop() {
  impl_->loop()->Post([impl = impl_.get()] { impl->Stop(); });
}

void PlacementAgent::Handle(NodeId from, std::shared_ptr<const std::string> request, Reply reply) {
  const std::shared_ptr<const std::string> bytes = std::move(request);
  impl_->Handle(from, *bytes, std::move(reply));
}

void PlacementAgent::OnConnected(NodeId node) { impl_->OnConnected(node); }

void PlacementAgent::OnDisconnected(NodeId node) { impl_->OnDisconnected(node); }

void PlacementAgent::OnBrokenLink(NodeId node, NodeId via) { impl_->OnBrokenLink(node, via); }

void PlacementAgent::OnLeadersChanged() {
  impl_->loop()->Post([impl = impl_.get()] { impl->OnLeadersChanged(); });
}

std::shared_ptr<const PlacementTable> PlacementAgent::table() const { return impl_->table(); }

std::shared_ptr<const ClusterFacts> PlacementAgent::facts() const { return impl_->facts(); }

void PlacementAgent::Ask(Surveyed done) {
  impl_->loop()->Post(
      [impl = impl_.get(), done = std::move(done)]() mutable { impl->Ask(std::move(done)); });
}

void PlacementAgent::Change(PlacementChange change, Effect effect, Surveyed done) {
  impl_->loop()->Post(
      [impl = impl_.get(), change = std::move(change), effect, done = std::move(done)]() mutable {
        impl->Change(std::move(change), effect, std::move(done));
      });
}

}  // namespace holdfast
