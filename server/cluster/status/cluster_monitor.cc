#include "server/cluster/status/cluster_monitor.h"

#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/grpc_deadline.h"
#include "server/cluster/members/members_codec.h"

namespace holdfast {

ClusterMonitor::ClusterMonitor(Options options, Executor* executor, Membership* membership)
    : options_(std::move(options)), executor_(executor), membership_(membership) {
  CHECK_GT(options_.every_micros, 0);
}

ClusterMonitor::~ClusterMonitor() { CHECK(stopped_); }

void ClusterMonitor::Start() {
  executor_->Post([this] {
    stopped_ = false;
    Tick();
  });
}

void ClusterMonitor::Stop() {
  Add();
  executor_->Post([this] {
    stopped_ = true;
    for (const auto& call : calls_) call->context.TryCancel();
    Remove();
  });
  absl::MutexLock lock(&mutex_);
  mutex_.Await(absl::Condition(
      +[](size_t* under_way) { return *under_way == 0; }, &under_way_));
}

void ClusterMonitor::Add() {
  absl::MutexLock lock(&mutex_);
  ++under_way_;
}

void ClusterMonitor::Remove() {
  absl::MutexLock lock(&mutex_);
  --under_way_;
}

void ClusterMonitor::Ask(Done done, Files files) {
  executor_->Post([this, files, done = std::move(done)]() mutable {
    if (stopped_) return std::move(done)({});
    if (waiting_.empty()) files_ = files;
    if (is_partial_ || files > files_) {
      waiting_for_next_.emplace_back(std::move(done), files);
      return;
    }
    waiting_.push_back(std::move(done));
    if (waiting_.size() == 1) BeginRound();
  });
}

void ClusterMonitor::PrepareLevel(FeatureLevel level) {
  executor_->Post([this, level] { prepare_ = std::max(prepare_, level); });
}

void ClusterMonitor::Tick() {
  if (stopped_) return;
  executor_->RunAt(executor_->MonotonicMicros() + options_.every_micros, [this] { Tick(); });
  if (!waiting_.empty()) return;
  waiting_.push_back([](const Reports&) {});
  files_ = Files::kAsKnown;
  BeginRound(options_.routine_nodes ? options_.routine_nodes() : std::nullopt);
}

void ClusterMonitor::BeginRound(const std::optional<std::set<NodeId>>& only) {
  const Membership::View view = membership_->Get();
  PeerPlaces places = view->Places();
  places.erase(options_.self);
  std::erase_if(lines_, [&](const auto& line) { return !places.contains(line.first); });
  is_partial_ = only.has_value();
  if (only.has_value()) {
    std::erase_if(places, [&only](const auto& place) { return !only->contains(place.first); });
  }
  unanswered_ = places.size();
  if (places.empty()) return EndRound();
  for (const auto& [node, place] : places) Send(node, place, view->version);
}

void ClusterMonitor::Send(NodeId node, const PeerPlace& place, uint64_t members_version) {
  NodeLine& line = lines_.try_emplace(node, place.address, options_.names).first->second;
  if (line.address() != place.address) line = NodeLine(place.address, options_.names);
  Call* const call = calls_.emplace_back(std::make_unique<Call>()).get();
  call->node = node;
  call->request.set_members_version(members_version);
  call->request.set_prepare_level(prepare_.value());
  call->request.set_check_files(files_ == Files::kCheck);
  call->context.set_deadline(GrpcDeadline(options_.patience));
  Add();
  call->sent_wall_micros = executor_->WallMicros();
  call->sent_micros = executor_->MonotonicMicros();
  if (SendByDetour(call)) return;
  const auto channel = line.Channel();
  if (!channel.ok()) {
    call->status = {grpc::StatusCode::UNAVAILABLE, std::string(channel.status().message())};
    return executor_->Post([this, call] { OnAnswer(call); });
  }
  call->stub = peer::v1::Report::NewStub(*channel);
  call->stub->async()->GetReport(&call->context, &call->request, &call->report,
                                 [this, call](grpc::Status status) {
                                   call->came_micros = executor_->MonotonicMicros();
                                   call->status = std::move(status);
                                   executor_->Post([this, call] { OnAnswer(call); });
                                 });
}

bool ClusterMonitor::SendByDetour(Call* call) {
  if (!options_.ask_by_detour) return false;
  // The reply or the timeout, whichever comes first. The other may come after Stop.
  const auto end = [this, open = std::make_shared<Call*>(call)](
                       const std::shared_ptr<const std::string>& reply) {
    Call* const ended = std::exchange(*open, nullptr);
    if (ended == nullptr) return;
    ended->came_micros = executor_->MonotonicMicros();
    if (reply == nullptr || reply->empty() || !ended->report.ParseFromString(*reply)) {
      ended->status = {grpc::StatusCode::UNAVAILABLE,
                       "its link is broken, and no report came through another node"};
    }
    OnAnswer(ended);
  };
  if (!options_.ask_by_detour(call->node, call->request, end)) return false;
  executor_->RunAt(call->sent_micros + absl::ToInt64Microseconds(options_.patience),
                   [end] { end(nullptr); });
  return true;
}

void ClusterMonitor::OnAnswer(Call* call) {
  if (const auto line = lines_.find(call->node); line != lines_.end()) {
    line->second.Ended(call->status);
    // Its channel would fail every call during the backoff, even if the node is back by then.
    if (call->status.error_code() == grpc::StatusCode::UNAVAILABLE) lines_.erase(line);
  }
  if (--unanswered_ == 0) EndRound();
  Remove();
}

void ClusterMonitor::EndRound() {
  Reports reports;
  for (const auto& call : calls_) reports[call->node] = Judge(call.get());
  calls_.clear();
  for (const auto& [node, heard] : reports) {
    if (!heard.status.ok()) continue;
    TakeMembers(heard);
    const ClockWatch::Change change = clocks_.Observe(node, heard.clock);
    if (change != ClockWatch::Change::kNone && options_.on_clock) {
      options_.on_clock(node, heard.clock, change);
    }
  }
  if (options_.on_round) options_.on_round(reports);
  is_partial_ = false;
  for (auto& [done, files] : std::exchange(waiting_for_next_, {})) Ask(std::move(done), files);
  // They may ask again.
  for (Done& done : std::exchange(waiting_, {})) std::move(done)(reports);
}

ClusterMonitor::Heard ClusterMonitor::Judge(Call* call) {
  Heard heard;
  if (!call->status.ok()) {
    heard.status = absl::Status(static_cast<absl::StatusCode>(call->status.error_code()),
                                call->status.error_message());
    return heard;
  }
  const peer::v1::NodeReport& report = call->report;
  const Membership::View members = membership_->Get();
  const ClusterMember* const member = members->Find(call->node);
  if (report.cluster_id() != options_.cluster_id && member != nullptr &&
      member->disk == DiskId(report.disk_id())) {
    heard.was_recovered = true;
    heard.status = absl::FailedPreconditionError(
        absl::StrCat("it was recovered, and has taken over as cluster ", report.cluster_id()));
    return heard;
  }
  if (report.cluster_id() != options_.cluster_id || report.node_id() != call->node.value()) {
    heard.status = absl::FailedPreconditionError(
        absl::StrCat("its address leads to node ", report.node_id(), " of cluster ",
                     report.cluster_id(), ": correct it (holdfast cluster move)"));
    return heard;
  }
  if (report.wall_micros() > kWallMicrosMax || report.wall_micros() < -kWallMicrosMax) {
    heard.status = absl::InternalError(
        absl::StrCat("it reports the time ", report.wall_micros(), ", which is impossible"));
    return heard;
  }
  heard.clock = EstimateOffset(call->sent_wall_micros, call->came_micros - call->sent_micros,
                               report.wall_micros());
  heard.report = std::move(call->report);
  return heard;
}

// The table of a node that is a member by it. Each version of it is agreed on, so the newest one
// that is seen is right.
void ClusterMonitor::TakeMembers(const Heard& heard) {
  if (heard.report.members().empty()) return;
  absl::StatusOr<MembersView> members = DecodeMembers(heard.report.members());
  if (!members.ok()) return;
  const ClusterMember* const member = members->Find(NodeId(heard.report.node_id()));
  if (member == nullptr || member->disk != DiskId(heard.report.disk_id())) return;
  membership_->Update(*std::move(members));
}

}  // namespace holdfast
