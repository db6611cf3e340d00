// A cluster of real `holdfast serve` processes to which anything may happen.
//
// Each node has a place in the network (network.h) and a disk whose power can be cut
// (tracked_disk.h), or that is small. What the cluster does to itself is in the timeline. Its
// members are changed as a user would, by `holdfast cluster`.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_CLUSTER_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_CLUSTER_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/prng.h"
#include "proto/holdfast/v1/admin.pb.h"
#include "tests/cluster/chaos/network.h"
#include "tests/cluster/chaos/timeline.h"
#include "tests/cluster/tracked_disk.h"
#include "tests/support/checkers.h"
#include "tests/support/process.h"

namespace holdfast::testing {

class ShardPlacer;

struct ClusterOptions {
  std::string binary;                  // `holdfast`
  std::string preload;                 // libpowercut.so; empty: nobody's power can be cut
  std::string directory;               // empty, of the cluster's own
  std::vector<std::string> arguments;  // more of them, for each node
  NetworkKind network = NetworkKind::kNamespaces;
  int nodes = 3;
  int shards = 8;
  // Of each shard. The nodes then have zones, and advertise their addresses to clients.
  // 0: every node keeps every shard.
  int replicas = 0;
  Syncs syncs = Syncs::kKept;
  absl::Duration fault_length_max = absl::Seconds(4);  // about
  // The last node's disk is a file system of this size in memory, and its power is never cut: it is
  // killed instead. 0: there is none. REQUIRES the sandbox.
  uint64_t small_disk_bytes = 0;
  // libfaketime.so.1: each node's wall clock can be set. Empty: none can. REQUIRES the sandbox.
  std::string clock_library = {};
  int first_clock_seconds = 0;  // how far the first node's wall clock is ahead at the start
  bool serves_sqs = false;
  std::string faults_library = {};  // libfaults.so. REQUIRES: no `preload`.
};

// Nodes count from 0; the node id is one more.
// Thread-safety: thread-compatible; addresses and size from any thread.
class Cluster {
 public:
  static constexpr int kZones = 3;

  // With all nodes started. Errors: INTERNAL.
  static absl::StatusOr<std::unique_ptr<Cluster>> Start(const ClusterOptions& options);
  ~Cluster();

  int size() const { return options_.nodes; }
  const ClusterOptions& options() const { return options_; }
  const std::string& AddressOf(int node) const { return network_->AddressOf(node); }
  std::vector<std::string> Addresses() const;
  const std::string& BeanstalkAddressOf(int node) const {
    return network_->BeanstalkAddressOf(node);
  }
  const Network& network() const { return *network_; }
  // The small disk's node.
  std::optional<int> small_node() const;
  Timeline* timeline() { return &timeline_; }
  // Whether the cluster has a number of replicas.
  bool placed() const { return placed_; }
  ShardPlacer* placer() { return placer_.get(); }
  static int ZoneOf(int node) { return node % kZones; }

  // Some distinct nodes, in a random order. A retired node is none of them.
  std::vector<int> Some(int count, Prng* random) const;
  std::vector<int> All() const;
  // How many may be gone while the others still are a majority.
  int minority() const { return (size() - 1) / 2; }

  // --- To nodes that run. SIGKILL to all of them at once:
  void Kill(const std::vector<int>& nodes);
  // The same, and what was not synced is gone.
  absl::Status CutPower(const std::vector<int>& nodes, Prng* random);
  void Pause(const std::vector<int>& nodes);
  void Resume();
  // SIGTERM. INTERNAL when it does not end with exit code 0.
  absl::Status Stop(int node);
  // Stops and starts one after the other, each when the one before is ready, as health tells it.
  absl::Status RestartInTurn(const std::vector<int>& nodes, absl::Duration timeout);
  absl::Status AwaitReady(int node, absl::Duration timeout);
  absl::Status CutLinks(const std::vector<Cut>& cuts);
  // None of them hears the other side, nor is heard there.
  absl::Status Part(const std::vector<int>& one, const std::vector<int>& other);
  // The node's host is lost to everybody, clients included, and its connections stay open.
  absl::Status Silence(int node);
  absl::Status HealLinks();
  // Fills the small disk, and makes room again. Meanwhile its node may end by itself.
  absl::Status FillDisk();
  absl::Status EmptyDisk();
  // Sets its wall clock forward or back against the true time; within a second.
  absl::Status SetClock(int node, int seconds);
  // The node is no part of this any more: it may end by itself, and is not started again.
  void Retire(int node) { retired_.insert(node); }
  void Reinstate(int node) { retired_.erase(node); }
  bool Retired(int node) const { return retired_.count(node) > 0; }

  // `holdfast cluster COMMAND NODE ARGUMENTS`, at any other node, until it is done.
  // DEADLINE_EXCEEDED with what it said last when that takes longer than `timeout`.
  absl::Status ChangeMember(const std::string& command, int node,
                            const std::vector<std::string>& arguments, absl::Duration timeout);
  // Until the others know it as a member no more. REQUIRES: it is retired.
  absl::Status AwaitForgotten(int node, absl::Duration timeout);
  // `holdfast cluster transfer`. Does nothing if the node votes in no shard.
  absl::Status Transfer(int node, absl::Duration timeout);
  // Makes it lead each of its shards once, which only a voter can. DEADLINE_EXCEEDED names the
  // shards that it has not led, with each node's view of them and the end of each node's log.
  absl::Status AwaitVotes(int node, absl::Duration timeout);
  // Until a client of beanstalkd's protocol gets a job done there.
  absl::Status AwaitServes(int node, absl::Duration timeout);

  // `holdfast cluster ARGUMENTS`, once, at any node that runs. FAILED_PRECONDITION with what it
  // said.
  absl::Status RunCommand(const std::vector<std::string>& arguments);
  // `holdfast cluster set --replicas`. Errors: as RunCommand.
  absl::Status SetReplicas(int replicas);

  // --- To nodes that are stopped.
  // What nodes are started with from now on.
  void UseBinary(const std::string& path) { binary_ = path; }
  absl::Status Start(int node);
  // Runs it on an empty directory, without a word about the others, until it exits. INTERNAL or
  // DEADLINE_EXCEEDED unless it refuses to serve there.
  absl::Status RunUnmounted(int node);
  // What it starts with next is empty, and it then joins the others. It is not retired any more.
  void LoseDisk(int node);
  // All of them; also ends pauses and cuts, and sets clocks right.
  absl::Status Heal();

  bool Running(int node) const { return nodes_[static_cast<size_t>(node)].process != nullptr; }
  Process* process(int node) { return nodes_[static_cast<size_t>(node)].process.get(); }
  std::string DataDirectory(int node) const;
  // The folder in which files switch on the faults of its library.
  std::string FaultsOf(int node) const { return FaultsFolder(nodes_[static_cast<size_t>(node)]); }

  // Lets the nodes run. INTERNAL, with what it said last, when one ended by itself.
  absl::Status Rest(absl::Duration duration);
  // Until all nodes that are not retired serve and each shard is led by one of them.
  // DEADLINE_EXCEEDED with what is missing.
  absl::Status AwaitHealthy(absl::Duration timeout);
  // Until each shard is on its voters and nowhere else, and all its replicas have applied the same.
  // DEADLINE_EXCEEDED when they do not get there; what they are is judged by violations().
  absl::Status AwaitEqualReplicas(absl::Duration timeout);
  // Asks once. UNAVAILABLE unless exactly `nodes` have a replica of the shard.
  absl::Status RequireShardOn(uint32_t shard, const std::set<int>& nodes);
  // Tries until it is OK. DEADLINE_EXCEEDED: `what`, and what it said last. Other errors: as Rest.
  absl::Status Retry(const std::string& what, absl::Duration timeout,
                     const std::function<absl::Status()>& attempt);
  // The node that leads most shards, as the nodes tell.
  absl::StatusOr<int> Leader();

  void Report(Violation violation) { violations_.push_back(std::move(violation)); }
  // Those reported, and each pair of replicas that had applied the same entry and differed.
  const std::vector<Violation>& violations() const { return violations_; }
  // Unsynced writes that power cuts have taken away.
  uint64_t writes_cut() const { return writes_cut_; }
  // How many states were compared with another replica's.
  uint64_t states_compared() const { return states_compared_; }
  absl::StatusOr<v1::ClusterView> AskMembers(int node);

 private:
  struct Node {
    std::string directory;
    std::unique_ptr<TrackedDisk> disk;  // nullptr: none whose power can be cut
    int disks_lost = 0;
    std::unique_ptr<Process> process;  // nullptr: it does not run
    bool paused = false;
    int clock_seconds = 0;
  };
  using Replicas = std::map<int, v1::ListReplicasResponse>;  // by node

  Cluster(const ClusterOptions& options, std::unique_ptr<Network> network);
  absl::Status MountSmallDisk();
  static std::string FaultsFolder(const Node& node) { return node.directory + "-faults"; }
  // Where its tracked disk is.
  std::string DiskOf(const Node& node) const;
  // An empty disk, in place of the one before if there was one.
  void NewDisk(int node);
  // The addresses of all others that are not retired, with commas.
  std::string OthersOf(int node) const;
  std::vector<std::string> ArgumentsOf(int node) const;
  // For people: how each node sees the members and `shards`, and the last lines of its log.
  std::string Explain(const std::set<uint32_t>& shards);
  // What the node's process is started with.
  std::map<std::string, std::string> EnvironmentOf(const Node& node) const;
  // Counts nodes, also in a placed cluster. So workers must not idle even while a fault takes a
  // minority of the nodes and the majority of some shard. All such faults are short.
  bool HasMajority() const;
  void NoteMajority();
  // Asks all nodes that are not retired; UNAVAILABLE when one does not answer.
  absl::StatusOr<Replicas> AskReplicas();
  // The shards in which the node is to vote.
  absl::StatusOr<std::set<uint32_t>> AskShardsOf(int node);
  // Asks until `check` is content. DEADLINE_EXCEEDED: `what`, and what it said last.
  absl::Status Await(const std::string& what, absl::Duration timeout,
                     const std::function<absl::Status(const Replicas&)>& check);
  void Compare(int node, const v1::ListReplicasResponse& replicas);

  const ClusterOptions options_;
  std::string binary_;  // what nodes are started with
  const std::unique_ptr<Network> network_;
  const std::unique_ptr<ShardPlacer> placer_;
  bool placed_;
  std::vector<Node> nodes_;
  std::set<int> retired_;
  std::set<std::pair<int, int>> cuts_;  // from, to
  std::set<int> silent_;
  bool disk_is_full_ = false;
  Timeline timeline_;

  struct Seen {
    int node;
    uint64_t state_hash;
  };
  std::map<std::pair<uint32_t, uint64_t>, Seen> states_;  // by shard and index
  uint64_t writes_cut_ = 0;
  uint64_t states_compared_ = 0;
  std::vector<Violation> violations_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_CLUSTER_H_
