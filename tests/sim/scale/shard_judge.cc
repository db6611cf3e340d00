#include "tests/sim/scale/shard_judge.h"

#include <algorithm>
#include <optional>
#include <set>
#include <variant>

#include "absl/strings/str_cat.h"
#include "replication/raft/configuration.h"
#include "replication/raft/testing/describe.h"
#include "server/engine/codec/entry_codec.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {
namespace {

using raft::MessageType;

bool IsIn(const raft::Configuration& configuration, ReplicaId replica) {
  return std::ranges::count(configuration.voters, replica) +
             std::ranges::count(configuration.voters_outgoing, replica) +
             std::ranges::count(configuration.learners, replica) >
         0;
}

std::string TextOf(raft::EntryId entry) {
  return absl::StrCat(entry.term.value(), "/", entry.index.value());
}

}  // namespace

ShardJudge::ShardJudge(Cluster* cluster, ShardId shard)
    : cluster_(cluster), shard_(shard), checker_({}, {}, this, &cluster->world().stats()) {}

void ShardJudge::Fail(const char* rule, const std::string& what) {
  cluster_->world().Fail(rule, absl::StrCat("shard ", shard_.value(), ": ", what));
}

void ShardJudge::Report() {
  const std::optional<Violation>& found = checker_.violation();
  if (found.has_value()) Fail(found->rule.c_str(), found->what);
}

raft::HardState ShardJudge::HardStateOf(ReplicaId replica) const {
  return records_.at(replica).hard_state;
}

Replica* ShardJudge::Leader() const {
  Process* const process = leader_ == NodeId() ? nullptr : cluster_->node(leader_).process();
  if (process == nullptr || !process->at(shard_).group().leading()) return nullptr;
  return &process->at(shard_);
}

int64_t ShardJudge::LostAt(NodeId node) const {
  const auto found = lost_at_.find(node);
  return found == lost_at_.end() ? -1 : found->second;
}

// --- Votes.

void ShardJudge::OnReceived(ReplicaId replica, const raft::Message& message) {
  if (message.type != MessageType::kVote && message.type != MessageType::kPreVote) return;
  raft::EntryId& last = records_[replica].candidates[{message.from, message.term, message.type}];
  last = std::max(last, {message.log_term, message.index});
}

void ShardJudge::OnSent(ReplicaId replica, const raft::Message& message) {
  if (message.type == MessageType::kAppend || message.type == MessageType::kHeartbeat) {
    // The others' votes can elect a candidate before its own log is durable.
    const Record& leader = records_[replica];
    if (leader.log.TermAt(leader.campaigned_with.index) == leader.campaigned_with.term) {
      checker_.OnLeader(replica, message.term, leader.log, {});
    }
    checker_.OnLeads(replica, message.term);
    return Report();
  }
  if (message.reject || message.type == MessageType::kHeartbeatResponse) return;
  Record& record = records_[replica];
  if (message.type == MessageType::kVote)
    record.campaigned_with = {message.log_term, message.index};
  checker_.OnSend(message, nullptr);
  Report();
  if (message.type == MessageType::kAppendResponse) {
    const Term term = record.log.TermAt(message.index).value_or(Term());
    record.promised = std::max(record.promised, {term, message.index});
  }
  // A pre-vote does not wait for the disk, so it may rest on a log that is replaced in memory.
  const bool is_vote = message.type == MessageType::kVoteResponse;
  if (!is_vote && !(message.type == MessageType::kPreVoteResponse && record.has_dropped_promise)) {
    return;
  }
  const raft::EntryId last = record.candidates[{
      message.to, message.term, is_vote ? MessageType::kVote : MessageType::kPreVote}];
  if (last >= record.promised) return;
  Fail("vote keeps promises",
       absl::StrCat("replica ", replica.value(), " has acknowledged ", TextOf(record.promised),
                    " and votes for ", message.to.value(), ", which has ", TextOf(last)));
}

// --- The log.

void ShardJudge::OnStored(ReplicaId replica, const LogWrite& write) {
  Record& record = records_[replica];
  LogImage& log = record.log;
  if (write.reset.has_value()) log.Reset(*write.reset);
  cluster_->world().stats().truncations += log.Write(write.entries) > 0 ? 1 : 0;
  for (const raft::Entry& entry : write.entries) checker_.OnEntry(replica, log, entry.index);
  if (write.hard_state.has_value()) record.hard_state = *write.hard_state;
  if (write.compact.has_value() && write.compact->index > log.base().index) {
    log.CutTo(write.compact->index);
  }
  const raft::EntryId last = {log.TermAt(log.last()).value_or(Term()), log.last()};
  const bool is_emptied = write.reset == raft::EntryId();
  record.has_dropped_promise = (record.has_dropped_promise || is_emptied) && last < record.promised;
  if (!record.has_dropped_promise) record.promised = std::min(record.promised, last);
  Report();
}

void ShardJudge::OnCommitted(Replica& replica, const raft::Entry& entry) {
  const LogImage& log = records_[replica.self()].log;
  if (log.TermAt(entry.index) != entry.term) {
    return Fail("durable before applied",
                absl::StrCat("replica ", replica.self().value(), " lacks ", entry.index.value()));
  }
  const bool is_new = entry.index > checker_.committed();
  const std::optional<raft::Status> status = is_new ? replica.group().GetStatus() : std::nullopt;
  const Term term = status.has_value() ? status->hard_state.term : entry.term;
  checker_.OnCommit(replica.self(), Previous(entry.index),
                    {entry.index, term, raft::Role::kFollower, {}}, log);
  if (is_new && cluster_->hooks().on_committed) cluster_->hooks().on_committed(shard_, entry);
  if (entry.type == raft::EntryType::kConfiguration) {
    const std::optional<raft::Configuration> now = raft::DecodeConfiguration(*entry.data);
    CHECK(now.has_value());
    checker_.OnConfiguration(replica.self(), entry.index, *now);
    if (is_new) {
      configurations_[entry.index] = *now;
      ++cluster_->world().stats().member_changes;
      cluster_->world().Trace("shard ", shard_.value(), " commits at ", entry.index.value(), ": ",
                              raft::DescribeConfiguration(*now));
    }
  }
  Report();
}

void ShardJudge::OnApplied(ReplicaId replica, const AppliedRow& applied) {
  if (applied.index == LogIndex()) return;
  LogIndex& most = records_[replica].applied;
  most = std::max(most, applied.index);
  checker_.OnState(replica, applied.index, applied.state_hash);
  Report();
}

void ShardJudge::OnLeaderStart(Replica& leader, Term term) {
  cluster_->world().Trace("shard ", shard_.value(), ": replica ", leader.self().value(),
                          " leads term ", term.value());
  if (term <= term_) return;
  term_ = term;
  leader_ = leader.process().id();
  led_since_ = cluster_->world().now();
}

// --- Moves.

void ShardJudge::OnProposed(Replica& leader, const raft::Entry& entry) {
  if (entry.type == raft::EntryType::kConfiguration) {
    const auto change = raft::DecodeConfigChange(entry.data == nullptr ? "" : *entry.data);
    CHECK(change.has_value());
    cluster_->OnStep(Step::kChange, leader.process().id());
    return CheckChange(leader, *change);
  }
  if (entry.type != raft::EntryType::kCommands) return;
  EntryReader reader = EntryReader::Open(*entry.data).value();
  for (DecodedCommand decoded; !reader.done();) {
    CHECK(reader.Next(&decoded).ok());
    const auto* const lost = std::get_if<NodeLostCommand>(&decoded.command.body);
    if (lost != nullptr) CheckLoss(leader, *lost);
  }
}

void ShardJudge::CheckChange(Replica& leader, const raft::ConfigChange& change) {
  const auto table = leader.process().agent().table();
  const std::optional<raft::Status> status = leader.group().GetStatus();
  if (!table->is_placed() || !status.has_value()) return;
  const PlacementRow& row = table->rows[shard_.value()];
  std::set<ReplicaId> voters(status->configuration.voters.begin(),
                             status->configuration.voters.end());
  const size_t before = voters.size();
  for (const raft::ConfigStep& step : change.steps) {
    if (step.kind == raft::ConfigStep::Kind::kAddVoter) {
      voters.insert(step.replica);
    } else {
      voters.erase(step.replica);
    }
    const NodeId node = leader.process().members().NodeOf(step.replica);
    if (step.kind == raft::ConfigStep::Kind::kRemove || !row.HasVoter(node)) continue;
    const uint64_t stored = cluster_->node(node).disk().table.version;
    if (stored >= row.version || cluster_->node(node).replica() != step.replica) continue;
    Fail("newcomers know their row", absl::StrCat("node ", node.value(), " has table ", stored,
                                                  " and is added by the row of ", row.version));
  }
  if (voters.size() == before || voters.size() == row.voters.size()) return;
  Fail(voters.size() < std::min(before, row.voters.size()) ? "a move keeps the voters"
                                                           : "no intermediate voters",
       absl::StrCat(raft::DescribeSteps(change.steps), " turns ", before, " voters into ",
                    voters.size(), "; the row has ", row.voters.size()));
}

void ShardJudge::OnDrop(Replica& replica) {
  cluster_->world().Trace("shard ", shard_.value(), ": replica ", replica.self().value(), " drops");
  ++cluster_->world().stats().drops;
  for (auto it = configurations_.rbegin(); it != configurations_.rend(); ++it) {
    const raft::Configuration& configuration = it->second;
    // A slow loop may drop the old replica after the node has become a learner again.
    const bool is_next_life = it->first > records_[replica.self()].log.last() &&
                              std::ranges::count(configuration.learners, replica.self()) > 0;
    if (is_next_life) continue;
    if (IsIn(configuration, replica.self())) break;
    const auto has_applied = [this, index = it->first](ReplicaId voter) {
      return records_[voter].applied >= index;
    };
    const auto count =
        static_cast<size_t>(std::ranges::count_if(configuration.voters, has_applied));
    if (2 * count > configuration.voters.size()) return;
  }
  Fail("drop after the move", absl::StrCat("replica ", replica.self().value(), " drops while ",
                                           raft::DescribeConfiguration(configuration())));
}

// --- Leases.

void ShardJudge::CheckLoss(Replica& leader, const NodeLostCommand& lost) {
  World& world = cluster_->world();
  lost_at_[lost.node] = world.now();
  Node& node = cluster_->node(lost.node);
  // The node itself announces the end of its earlier incarnations.
  if (node.process() != nullptr && lost.incarnation <= node.process()->shared().holders()->lost()) {
    return;
  }
  world.Trace("shard ", shard_.value(), ": node ", lost.node.value(), " is declared lost");
  ++world.stats().lost_nodes;
  const int64_t since = world.now() - kLostAfter;
  const Node& declarer = leader.process().node();
  if (node.ailments().paused_until > since ||
      leader.process().node().ailments().paused_until > since ||
      !cluster_->links().WereConnected(node.id(), declarer.id(), since)) {
    return;
  }
  Fail("only lost nodes lose leases",
       absl::StrCat("node ", declarer.id().value(), " declares node ", lost.node.value(),
                    " lost, which it can hear"));
}

}  // namespace holdfast::sim::scale
