// Cluster's questions to its nodes, and changes of its members.

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/status_macros.h"
#include "tests/cluster/beanstalk_calls.h"
#include "tests/cluster/chaos/cluster.h"
#include "tests/cluster/chaos/node_view.h"
#include "tests/cluster/chaos/shard_placer.h"
#include "tests/cluster/connection.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kAskTimeout = absl::Seconds(2);
constexpr absl::Duration kAskAgainAfter = absl::Milliseconds(50);
constexpr absl::Duration kCommandTimeout = absl::Seconds(40);

// One call; UNAVAILABLE with what the node says, or with why it is not reached.
template <class Response, class Call>
absl::StatusOr<Response> Ask(const Cluster& cluster, int node, Call call) {
  ASSIGN_OR_RETURN(const auto connection, Connection::Open(cluster.AddressOf(node), kAskTimeout));
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + kAskTimeout));
  Response response;
  const grpc::Status status = call(connection.get(), &context, &response);
  if (status.ok()) return response;
  return absl::UnavailableError(absl::StrCat("node ", node + 1, " says: ", status.error_message()));
}

// The last applied entry of each replica of the shard, by node.
std::map<int, uint64_t> AppliedByNode(const std::map<int, v1::ListReplicasResponse>& all,
                                      uint32_t shard) {
  std::map<int, uint64_t> applied;
  for (const auto& [node, replicas] : all) {
    for (const v1::Replica& replica : replicas.replicas()) {
      if (replica.shard() == shard) applied[node] = replica.applied_index();
    }
  }
  return applied;
}

absl::Status RequireReplicasOn(const std::map<int, uint64_t>& applied, uint32_t shard,
                               const std::set<int>& nodes) {
  for (const int node : nodes) {
    if (applied.contains(node)) continue;
    return absl::UnavailableError(absl::StrCat("node ", node + 1, " lacks shard ", shard));
  }
  for (const auto& [node, index] : applied) {
    if (nodes.contains(node)) continue;
    return absl::UnavailableError(
        absl::StrCat("node ", node + 1, " keeps a stray replica of shard ", shard));
  }
  return absl::OkStatus();
}

absl::Status RequireOneEntry(const std::map<int, uint64_t>& applied, uint32_t shard) {
  for (const auto& [node, here] : applied) {
    const auto& [first_node, there] = *applied.begin();
    if (here == there) continue;
    return absl::UnavailableError(absl::StrCat("shard ", shard, ": node ", node + 1,
                                               " is at entry ", here, ", node ", first_node + 1,
                                               " at ", there));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Cluster::Retry(const std::string& what, absl::Duration timeout,
                            const std::function<absl::Status()>& attempt) {
  const absl::Time deadline = absl::Now() + timeout;
  absl::Status missing;
  do {
    RETURN_IF_ERROR(Rest(kAskAgainAfter));
    missing = attempt();
    if (missing.ok()) return absl::OkStatus();
  } while (absl::Now() < deadline);
  return absl::DeadlineExceededError(
      absl::StrCat(what, " within ", absl::FormatDuration(timeout), ": ", missing.message()));
}

std::string Cluster::OthersOf(int node) const {
  std::vector<std::string> others;
  for (const int other : All()) {
    if (other != node) others.push_back(AddressOf(other));
  }
  return absl::StrJoin(others, ",");
}

absl::Status Cluster::ChangeMember(const std::string& command, int node,
                                   const std::vector<std::string>& arguments,
                                   absl::Duration timeout) {
  ProcessOptions options;
  options.command = {options_.binary, "cluster", "--endpoint",
                     OthersOf(node),  command,   absl::StrCat(node + 1)};
  options.command.insert(options.command.end(), arguments.begin(), arguments.end());
  options.log_path = absl::StrCat(options_.directory, "/log-cluster");
  return Retry(absl::StrCat("cluster ", command), timeout, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const std::unique_ptr<Process> process, Process::Start(options));
    ASSIGN_OR_RETURN(const Exit exit, process->Wait(kCommandTimeout));
    if (!exit.signalled && exit.code == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat("it ended with ", exit.ToString(), ": ", process->Log()));
  });
}

absl::Status Cluster::RunCommand(const std::vector<std::string>& arguments) {
  std::vector<std::string> addresses;
  for (const int node : All()) {
    if (Running(node)) addresses.push_back(AddressOf(node));
  }
  ProcessOptions options;
  options.command = {binary_, "cluster", "--endpoint", absl::StrJoin(addresses, ",")};
  options.command.insert(options.command.end(), arguments.begin(), arguments.end());
  options.log_path = absl::StrCat(options_.directory, "/log-cluster");
  ASSIGN_OR_RETURN(const std::unique_ptr<Process> process, Process::Start(options));
  ASSIGN_OR_RETURN(const Exit exit, process->Wait(kCommandTimeout));
  if (!exit.signalled && exit.code == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("cluster ", absl::StrJoin(arguments, " "),
                                                    " ended with ", exit.ToString(), ": ",
                                                    process->Log()));
}

absl::Status Cluster::SetReplicas(int replicas) {
  RETURN_IF_ERROR(RunCommand({"set", "--replicas", absl::StrCat(replicas)}));
  placed_ = true;
  return absl::OkStatus();
}

absl::StatusOr<std::set<uint32_t>> Cluster::AskShardsOf(int node) {
  if (placed_) {
    ASSIGN_OR_RETURN(const PlacementView view, placer_->Look(All()));
    return ShardsOf(view, node);
  }
  std::set<uint32_t> shards;
  for (int shard = 0; shard < options_.shards; ++shard) shards.insert(static_cast<uint32_t>(shard));
  return shards;
}

absl::Status Cluster::Transfer(int node, absl::Duration timeout) {
  if (!placed_) return ChangeMember("transfer", node, {}, timeout);
  // Its last shard may move away meanwhile.
  return Retry("cluster transfer", timeout, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const std::set<uint32_t> shards, AskShardsOf(node));
    return shards.empty() ? absl::OkStatus() : RunCommand({"transfer", absl::StrCat(node + 1)});
  });
}

absl::StatusOr<v1::ClusterView> Cluster::AskMembers(int node) {
  return Ask<v1::ClusterView>(*this, node, [](Connection* to, auto* context, auto* response) {
    return to->cluster()->GetCluster(context, {}, response);
  });
}

absl::Status Cluster::AwaitForgotten(int node, absl::Duration timeout) {
  return Retry("a removed node is not forgotten", timeout, [&]() -> absl::Status {
    for (const int other : All()) {
      ASSIGN_OR_RETURN(const v1::ClusterView view, AskMembers(other));
      for (const v1::Member& member : view.members()) {
        if (member.node_id() != static_cast<uint64_t>(node + 1)) continue;
        return absl::UnavailableError(absl::StrCat("node ", other + 1, " still knows it"));
      }
    }
    return absl::OkStatus();
  });
}

absl::Status Cluster::AwaitVotes(int node, absl::Duration timeout) {
  RETURN_IF_ERROR(AwaitHealthy(timeout));
  if (placed_) RETURN_IF_ERROR(placer_->AwaitSettled().status());
  std::set<uint32_t> led;
  std::set<uint32_t> not_led;
  absl::Time transfer_at = absl::InfinitePast();
  const std::string what = absl::StrCat("node ", node + 1, " joined and does not vote");
  const absl::Status status = Retry(what, timeout, [&]() -> absl::Status {
    if (absl::Now() >= transfer_at) {
      RETURN_IF_ERROR(Transfer(node, timeout));
      transfer_at = absl::Now() + absl::Seconds(3);  // they are spread again meanwhile
    }
    ASSIGN_OR_RETURN(const Replicas all, AskReplicas());
    for (const v1::Replica& replica : all.at(node).replicas()) {
      if (replica.leading()) led.insert(replica.shard());
    }
    ASSIGN_OR_RETURN(not_led, AskShardsOf(node));
    for (const uint32_t shard : led) not_led.erase(shard);
    if (not_led.empty()) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat("it has not led shard ", absl::StrJoin(not_led, ", ")));
  });
  if (status.ok()) return absl::OkStatus();
  return absl::Status(status.code(), absl::StrCat(status.message(), "\n", Explain(not_led)));
}

std::string Cluster::Explain(const std::set<uint32_t>& shards) {
  std::string text;
  for (const int node : All()) {
    const absl::StatusOr<v1::ClusterView> view = AskMembers(node);
    absl::StrAppend(&text, "--- node ", node + 1, "\n",
                    view.ok() ? DescribeView(*view, shards) : view.status().ToString() + "\n");
    if (Running(node)) absl::StrAppend(&text, LastLogLines(process(node)->Log()));
  }
  return text;
}

// What once kept it from that: the log took the holders of a new disk for ones of the lost disk.
absl::Status Cluster::AwaitServes(int node, absl::Duration timeout) {
  const std::string what = absl::StrCat("node ", node + 1, " serves no beanstalkd client");
  return Retry(what, timeout, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const auto connection,
                     BeanstalkConnection::Open(BeanstalkAddressOf(node), kAskTimeout));
    return WorkOnOne(connection.get(), "probe");
  });
}

absl::StatusOr<Cluster::Replicas> Cluster::AskReplicas() {
  Replicas all;
  for (const int node : All()) {
    ASSIGN_OR_RETURN(all[node], Ask<v1::ListReplicasResponse>(
                                    *this, node, [](Connection* to, auto* context, auto* response) {
                                      return to->admin()->ListReplicas(context, {}, response);
                                    }));
    Compare(node, all[node]);
  }
  return all;
}

void Cluster::Compare(int node, const v1::ListReplicasResponse& replicas) {
  for (const v1::Replica& replica : replicas.replicas()) {
    const auto [at, is_new] = states_.try_emplace({replica.shard(), replica.applied_index()},
                                                  Seen{node, replica.state_hash()});
    if (is_new) continue;
    if (at->second.node != node) ++states_compared_;
    if (at->second.state_hash == replica.state_hash()) continue;
    violations_.push_back(
        {"replicas are equal",
         absl::StrCat("shard ", replica.shard(), " after entry ", replica.applied_index(),
                      ": nodes ", at->second.node + 1, " and ", node + 1, " differ")});
  }
}

absl::Status Cluster::Await(const std::string& what, absl::Duration timeout,
                            const std::function<absl::Status(const Replicas&)>& check) {
  return Retry(what, timeout, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const Replicas replicas, AskReplicas());
    return check(replicas);
  });
}

absl::Status Cluster::AwaitReady(int node, absl::Duration timeout) {
  // After a refused connection, a channel waits a second before it tries again. New ones do not.
  const absl::Time listens_by = absl::Now() + kAskTimeout;
  while (!Connection::Open(AddressOf(node), kAskAgainAfter).ok() && absl::Now() < listens_by) {
  }
  return Retry(absl::StrCat("node ", node + 1, " is not ready"), timeout, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(
        const auto info,
        Ask<v1::NodeInfo>(*this, node, [](Connection* to, auto* context, auto* response) {
          return to->admin()->GetNodeInfo(context, {}, response);
        }));
    return info.ready() ? absl::OkStatus() : absl::UnavailableError("it says so");
  });
}

absl::Status Cluster::AwaitHealthy(absl::Duration timeout) {
  return Await("the cluster does not heal", timeout, [this](const Replicas& all) {
    std::vector<int> leaders(static_cast<size_t>(options_.shards), 0);
    for (const auto& [node, replicas] : all) {
      for (const v1::Replica& replica : replicas.replicas()) {
        leaders[replica.shard()] += replica.leading() ? 1 : 0;
      }
    }
    // A node that has not noticed its damaged disk goes on, and may be given shards to lead.
    for (const int node : retired_) {
      if (!Running(node)) continue;
      const auto replicas = Ask<v1::ListReplicasResponse>(
          *this, node, [](Connection* to, auto* context, auto* response) {
            return to->admin()->ListReplicas(context, {}, response);
          });
      if (!replicas.ok()) continue;
      for (const v1::Replica& replica : replicas->replicas()) {
        if (replica.leading() && leaders[replica.shard()] == 0) leaders[replica.shard()] = 1;
      }
    }
    const auto odd = std::find_if(leaders.begin(), leaders.end(), [](int n) { return n != 1; });
    if (odd == leaders.end()) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat("shard ", odd - leaders.begin(), " has ", *odd, " leaders"));
  });
}

absl::Status Cluster::RequireShardOn(uint32_t shard, const std::set<int>& nodes) {
  ASSIGN_OR_RETURN(const Replicas all, AskReplicas());
  return RequireReplicasOn(AppliedByNode(all, shard), shard, nodes);
}

absl::Status Cluster::AwaitEqualReplicas(absl::Duration timeout) {
  const std::vector<int> everyone = All();
  const auto check = [&](const Replicas& all) -> absl::Status {
    PlacementView view;
    if (placed_) {
      ASSIGN_OR_RETURN(view, placer_->Look(everyone));
    }
    for (int number = 0; number < options_.shards; ++number) {
      const auto shard = static_cast<uint32_t>(number);
      const std::set<int> voters =
          placed_ ? VotersOf(view.shards(number)) : std::set<int>(everyone.begin(), everyone.end());
      const std::map<int, uint64_t> applied = AppliedByNode(all, shard);
      RETURN_IF_ERROR(RequireReplicasOn(applied, shard, voters));
      RETURN_IF_ERROR(RequireOneEntry(applied, shard));
    }
    return absl::OkStatus();
  };
  return Await("the replicas do not get to one entry", timeout, check);
}

absl::StatusOr<int> Cluster::Leader() {
  ASSIGN_OR_RETURN(const auto all, AskReplicas());
  int most = 0;
  int leader = 0;
  for (const auto& [node, replicas] : all) {
    int led = 0;
    for (const v1::Replica& replica : replicas.replicas()) led += replica.leading() ? 1 : 0;
    if (led <= most) continue;
    most = led;
    leader = node;
  }
  return leader;
}

}  // namespace holdfast::testing
