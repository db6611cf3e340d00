#include "tests/cluster/chaos/chaos_run.h"

#include <algorithm>
#include <filesystem>
#include <future>
#include <iostream>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/prng.h"
#include "base/status_macros.h"
#include "tests/cluster/chaos/basic_load.h"
#include "tests/cluster/chaos/clients.h"
#include "tests/cluster/chaos/clock_steps.h"
#include "tests/cluster/chaos/cluster.h"
#include "tests/cluster/chaos/duration_probes.h"
#include "tests/cluster/chaos/faults.h"
#include "tests/cluster/chaos/feature_load.h"
#include "tests/cluster/chaos/group_load.h"
#include "tests/cluster/chaos/lasting_faults.h"
#include "tests/cluster/chaos/library_workers.h"
#include "tests/cluster/chaos/push_load.h"
#include "tests/cluster/chaos/result_load.h"
#include "tests/cluster/chaos/shard_placer.h"
#include "tests/cluster/chaos/sqs_load.h"
#include "tests/cluster/chaos/travel_load.h"
#include "tests/cluster/chaos/workflow_load.h"
#include "tests/cluster/connection.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kHealWithin = absl::Seconds(60);
constexpr absl::Duration kDrainWithin = absl::Seconds(120);
constexpr absl::Duration kDamagedEndsWithin = absl::Seconds(10);

bool WantsKind(const ChaosOptions& options, const std::string& kind) {
  return options.kinds.empty() || std::ranges::count(options.kinds, kind) > 0;
}

// The life of one cluster.
class Life {
 public:
  Life(const ChaosOptions& options, const ClusterOptions& cluster, absl::Time end, Prng* random)
      : options_(options),
        cluster_options_(cluster),
        end_(end),
        random_(*random),
        faults_(FaultsFor(options.kinds, cluster)) {
    for (const std::string& name : options.left_out) {
      std::erase_if(faults_, [&](const Fault& fault) { return fault.name == name; });
    }
    if (options.control) {
      std::erase_if(faults_, [](const Fault& fault) { return fault.name != "power cut of all"; });
    }
    shared_.request_prefix = absl::StrCat("chaos-", options.seed, "-", random->Next(), "-");
    for (const char* name : {"kelp", "limpet", "mussel", "barnacle", "urchin", "whelk"}) {
      shared_.queues.push_back(name);
    }
  }

  absl::StatusOr<Verdict> Run() {
    begin_ = absl::Now();
    ASSIGN_OR_RETURN(cluster_, Cluster::Start(cluster_options_));
    // At first, all nodes have all shards.
    if (cluster_->placed()) RETURN_IF_ERROR(cluster_->placer()->AwaitSettled().status());
    RETURN_IF_ERROR(BecomeHealthy());
    // A cluster whose syncs are ignored loses tokens and schedules, too.
    if (!options_.control) RETURN_IF_ERROR(StartFeatures());
    {
      traffic_begin_ = absl::Now();
      Clients clients(options_.clients, cluster_.get(), &random_, &shared_);
      LibraryWorkers library_workers(cluster_->Addresses());
      std::optional<DurationProbes> probes;  // They let leases expire.
      if (!options_.one_attempt) probes.emplace(cluster_->Addresses());
      RETURN_IF_ERROR(options_.rolling_restarts > 0 ? RestartRepeatedly() : InjectFaults());
      if (travels_ != nullptr) travels_->StopProducing();
      if (workflows_ != nullptr) workflows_->StopProducing();
      clients.Stop();
      RETURN_IF_ERROR(BecomeHealthy());
      if (probes.has_value()) verdict_.durations = probes->Stop();
      library_workers.Stop();
      JudgeIdleness(library_workers);
      traffic_end_ = absl::Now();
      if (features_ != nullptr) RETURN_IF_ERROR(FinishFeatures());
      RETURN_IF_ERROR(Finish(&clients));
    }
    return Judge();
  }

 private:
  absl::Status BecomeHealthy() {
    RETURN_IF_ERROR(cluster_->Heal());
    RETURN_IF_ERROR(cluster_->AwaitHealthy(kHealWithin));
    // They may be gone with everything else.
    if (!queues_made_ || options_.control) {
      ASSIGN_OR_RETURN(const auto connection, ConnectToOne());
      RETURN_IF_ERROR(MakeQueues(shared_, connection->stub()));
      queues_made_ = true;
    }
    return absl::OkStatus();
  }

  absl::Status StartFeatures() {
    const auto steps_clock = [](const Fault& fault) { return fault.kind == "clock"; };
    features_ = std::make_unique<FeatureLoad>(FeatureLoad::Options{
        .addresses = cluster_->Addresses(),
        .one_attempt = options_.one_attempt,
        .clocks_step = std::any_of(faults_.begin(), faults_.end(), steps_clock)});
    RETURN_IF_ERROR(features_->Start());
    basic_ = std::make_unique<BasicLoad>(cluster_->Addresses(), options_.one_attempt);
    RETURN_IF_ERROR(basic_->Start());
    // The other loads fail jobs and let leases expire.
    return options_.one_attempt ? absl::OkStatus() : StartFailingLoads();
  }

  absl::Status StartFailingLoads() {
    groups_ = std::make_unique<GroupLoad>(
        GroupLoad::Options{.addresses = cluster_->Addresses(), .seed = random_.Next()});
    RETURN_IF_ERROR(groups_->Start());
    results_ = std::make_unique<ResultLoad>(cluster_->Addresses(), random_.Next());
    RETURN_IF_ERROR(results_->Start());
    ASSIGN_OR_RETURN(LoopbackPort port, cluster_->network().ListenOnLoopback());
    pushes_ = std::make_unique<PushLoad>(cluster_->Addresses(), std::move(port), random_.Next());
    RETURN_IF_ERROR(pushes_->Start());
    sqs_ = std::make_unique<SqsLoad>(cluster_->network().sqs_addresses(), random_.Next());
    RETURN_IF_ERROR(sqs_->Start());
    workflows_ = std::make_unique<WorkflowLoad>(
        WorkflowLoad::Options{.addresses = cluster_->Addresses(),
                              .binary = options_.binary,
                              .directory = cluster_options_.directory + "/backups/workflows",
                              .shards = static_cast<uint32_t>(options_.shards),
                              .seed = random_.Next()});
    RETURN_IF_ERROR(workflows_->Start());
    travels_ = std::make_unique<TravelLoad>(
        TravelLoad::Options{.addresses = cluster_->Addresses(),
                            .binary = options_.binary,
                            .directory = cluster_options_.directory + "/backups",
                            .shards = static_cast<uint64_t>(options_.shards),
                            .seed = random_.Next()});
    return travels_->Start();
  }

  absl::Status FinishFeatures() {
    const auto add = [this](auto result) {
      verdict_.checked.merge(result.checked);
      verdict_.violations.insert(verdict_.violations.end(), result.violations.begin(),
                                 result.violations.end());
    };
    std::vector<std::string> undamaged;
    for (const int node : cluster_->All()) undamaged.push_back(cluster_->AddressOf(node));
    // These two mostly wait, as the others do.
    auto travelled = std::async(std::launch::async, [&] {
      return travels_ == nullptr ? TravelLoad::Result() : travels_->Finish(undamaged);
    });
    auto through_sqs = std::async(std::launch::async, [this] {
      return sqs_ == nullptr ? SqsLoad::Result() : sqs_->Finish();
    });
    // First, because a gentle run then looks for jobs that are still reserved.
    add(basic_->Finish());
    ASSIGN_OR_RETURN(const FeatureLoad::Result result, features_->Finish());
    add(result);
    if (groups_ != nullptr) add(groups_->Finish());
    if (results_ != nullptr) add(results_->Finish());
    if (pushes_ != nullptr) add(pushes_->Finish());
    add(through_sqs.get());
    add(travelled.get());
    if (workflows_ != nullptr) add(workflows_->Finish(undamaged));
    return absl::OkStatus();
  }

  // A cluster whose syncs are ignored loses the workers' jobs as well.
  void JudgeIdleness(const LibraryWorkers& workers) {
    if (options_.control) return;
    const auto broken = [this](const std::string& what) {
      verdict_.violations.push_back({"workers do not idle beside ready jobs", what});
    };
    if (!workers.failure().ok()) broken(workers.failure().ToString());
    for (const std::vector<int64_t>& handled : workers.handled_micros()) {
      const Timeline::Gaps idle = cluster_->timeline()->LongestGaps(
          handled, absl::ToUnixMicros(traffic_begin_), NowMicros());
      verdict_.idle.TakeLonger(idle);
      const bool lasts = !options_.faults_library.empty();
      if (idle.with_majority.length <= (lasts ? kLastingPauseMax : LibraryWorkers::kIdleMax))
        continue;
      broken(absl::StrCat("one had no job for ", absl::FormatDuration(idle.with_majority.length),
                          " (", idle.with_majority.fault, ")"));
    }
  }

  absl::StatusOr<std::unique_ptr<Connection>> ConnectToOne() {
    return Connection::Open(cluster_->AddressOf(cluster_->Some(1, &random_)[0]));
  }

  absl::Status RestartRepeatedly() {
    // The clients connect meanwhile.
    RETURN_IF_ERROR(cluster_->Rest(absl::Seconds(1)));
    for (int i = 0; i < options_.rolling_restarts; ++i) {
      RETURN_IF_ERROR(BeginMove());
      Begin("rolling restart");
      RETURN_IF_ERROR(cluster_->RestartInTurn(cluster_->All(), kHealWithin));
    }
    return absl::OkStatus();
  }

  absl::Status InjectFaults() {
    std::vector<Fault> deck;
    do {
      if (faults_.empty()) break;
      if (deck.empty()) {
        deck = faults_;
        random_.Shuffle(&deck);
      }
      const Fault fault = deck.back();
      deck.pop_back();
      RETURN_IF_ERROR(Inject(fault));
    } while (options_.length == absl::ZeroDuration() ? !deck.empty() : absl::Now() < end_);
    if (options_.control || !WantsKind(options_, "bitflip")) return absl::OkStatus();
    RETURN_IF_ERROR(BeginMove());
    Begin("bit flips");
    ASSIGN_OR_RETURN(verdict_.damaged, FlipBits(cluster_.get(), &random_));
    return absl::OkStatus();
  }

  // Sets a shard in motion, so that the next fault hits a move at a random step.
  absl::Status BeginMove() {
    if (!cluster_->placed() || !WantsKind(options_, "move")) return absl::OkStatus();
    ShardPlacer* const placer = cluster_->placer();
    RETURN_IF_ERROR(placer->PinElsewhere(&random_).status());
    ASSIGN_OR_RETURN(const bool is_moving, placer->AwaitAnyMove());
    if (is_moving) ++verdict_.faults_during_moves;
    return cluster_->Rest(absl::Milliseconds(static_cast<int64_t>(random_.Below(400))));
  }

  // Removes the damaged nodes, whose shards the others must then rebuild.
  absl::Status SettlePlacement() {
    ShardPlacer* const placer = cluster_->placer();
    RETURN_IF_ERROR(placer->UnpinAll());
    for (int node = 0; node < cluster_->size(); ++node) {
      if (!cluster_->Retired(node)) continue;
      cluster_->Kill({node});
      RETURN_IF_ERROR(cluster_->ChangeMember("remove", node, {"--yes"}, placer->patience()));
    }
    return placer->AwaitSettled().status();
  }

  void Begin(const std::string& fault) {
    ++verdict_.faults[fault];
    cluster_->timeline()->BeginFault(fault, NowMicros());
    std::cout << absl::FormatTime("%H:%M:%E3S ", absl::Now(), absl::UTCTimeZone()) << fault
              << std::endl;
  }

  absl::Status Inject(const Fault& fault) {
    // After a time of calm.
    RETURN_IF_ERROR(
        cluster_->Rest(absl::Milliseconds(static_cast<int64_t>(random_.Between(500, 2000)))));
    RETURN_IF_ERROR(BeginMove());
    Begin(fault.name);
    absl::Status status = fault.run(cluster_.get(), &random_);
    if (status.ok() && fault.token == Fault::Token::kRevoked) status = features_->RevokeToken();
    if (status.ok()) status = BecomeHealthy();
    if (status.ok()) return status;
    return absl::Status(status.code(), absl::StrCat(fault.name, ": ", status.message()));
  }

  absl::Status DrainQueues(Clients* clients) {
    ASSIGN_OR_RETURN(const auto connection, ConnectToOne());
    clients->Settle(connection->stub());
    RETURN_IF_ERROR(SampleCounts(&shared_, connection->stub()));
    RETURN_IF_ERROR(Drain(&shared_, connection->stub(), kDrainWithin));
    return SampleCounts(&shared_, connection->stub());
  }

  int DamagedNodesRunning() {
    int count = 0;
    for (int node = 0; node < cluster_->size(); ++node) {
      count += cluster_->Retired(node) && cluster_->Running(node) ? 1 : 0;
    }
    return count;
  }

  absl::Status Finish(Clients* clients) {
    // A call may fail only because a node has found its damage. Each such node ends once.
    while (true) {
      RETURN_IF_ERROR(BecomeHealthy());
      const int damaged = DamagedNodesRunning();
      absl::Status drained = DrainQueues(clients);
      if (drained.ok()) break;
      if (damaged == 0 || absl::IsDeadlineExceeded(drained)) return drained;
      RETURN_IF_ERROR(cluster_->Rest(kDamagedEndsWithin));
      if (DamagedNodesRunning() == damaged) return drained;
    }
    if (cluster_->placed()) RETURN_IF_ERROR(SettlePlacement());
    return options_.control ? absl::OkStatus() : cluster_->AwaitEqualReplicas(kHealWithin);
  }

  Verdict Judge() {
    Verdict& verdict = verdict_;
    verdict.clusters = 1;
    verdict.length = absl::Now() - begin_;
    verdict.skipped = FaultsLost(cluster_options_);
    verdict.acknowledged = shared_.acknowledged.load();
    verdict.by_beanstalkd = shared_.by_beanstalkd.load();
    verdict.refused = shared_.refused.load();
    verdict.unknown = shared_.unknown.load();
    verdict.repeated = shared_.repeated.load();
    verdict.enqueued = shared_.enqueued.load();
    verdict.deleted = shared_.deleted.load();
    verdict.pauses = cluster_->timeline()->pauses();
    verdict.writes_cut = cluster_->writes_cut();
    verdict.states_compared = cluster_->states_compared();
    verdict.moves_completed = cluster_->placer()->moves_completed();
    verdict.moves_back = cluster_->placer()->moves_back();
    for (const std::vector<Violation>& found :
         {CheckAllWithoutClockSteps(shared_.history), cluster_->violations(),
          verdict.durations.Violations()}) {
      verdict.violations.insert(verdict.violations.end(), found.begin(), found.end());
    }
    const std::vector<int64_t> moments = AcknowledgedMicros(shared_.history.operations());
    verdict.gaps = cluster_->timeline()->LongestGaps(moments, absl::ToUnixMicros(traffic_begin_),
                                                     absl::ToUnixMicros(traffic_end_));
    return verdict;
  }

  const ChaosOptions& options_;
  const ClusterOptions cluster_options_;
  const absl::Time end_;
  Prng random_;
  std::vector<Fault> faults_;
  SharedState shared_;
  std::unique_ptr<Cluster> cluster_;
  std::unique_ptr<FeatureLoad> features_;    // nullptr in a control run
  std::unique_ptr<BasicLoad> basic_;         // the same
  std::unique_ptr<GroupLoad> groups_;        // also in a gentle run, and without groups
  std::unique_ptr<TravelLoad> travels_;      // the same, if it has no outbox
  std::unique_ptr<ResultLoad> results_;      // the same, if it keeps no records
  std::unique_ptr<PushLoad> pushes_;         // the same, if it has no push
  std::unique_ptr<SqsLoad> sqs_;             // the same, if it has no SQS port
  std::unique_ptr<WorkflowLoad> workflows_;  // the same, if it has no workflows
  bool queues_made_ = false;
  absl::Time begin_;
  absl::Time traffic_begin_;
  absl::Time traffic_end_;
  Verdict verdict_;
};

// Fills in what the kind of run implies.
ChaosOptions Completed(ChaosOptions options) {
  if (!options.faults_library.empty()) {
    options.kinds = {kLastingKind};
    options.preload.clear();
    options.clock_library.clear();
  }
  if (options.rolling_restarts > 0) {
    options.one_attempt = true;
    options.length = absl::ZeroDuration();
  }
  if (!options.one_attempt) return options;
  if (options.kinds.empty()) options.kinds = GentleFaultKinds();
  options.clients = {0, 0, 0, 0, 0};
  options.preload.clear();
  options.clock_library.clear();
  options.small_disk_bytes = 0;
  return options;
}

}  // namespace

absl::StatusOr<Verdict> RunChaos(const ChaosOptions& given) {
  const ChaosOptions options = Completed(given);
  Prng random(options.seed);
  Verdict all;
  all.seed = options.seed;
  all.nodes = options.nodes;
  all.replicas = options.replicas;
  all.one_attempt = options.one_attempt;
  const absl::Time end = absl::Now() + options.length;
  do {
    ClusterOptions cluster;
    cluster.binary = options.binary;
    cluster.preload = options.preload;
    cluster.faults_library = options.faults_library;
    cluster.directory = absl::StrCat(options.directory, "/cluster", all.clusters);
    cluster.arguments = {"--push-allow", "127.0.0.1"};  // the receiver of PushLoad
    cluster.serves_sqs = true;
    cluster.network = options.network;
    cluster.nodes = options.nodes;
    cluster.shards = options.shards;
    cluster.replicas = options.replicas;
    cluster.clock_library = options.clock_library;
    cluster.fault_length_max = options.fault_length_max;
    cluster.syncs = options.control ? Syncs::kIgnored : Syncs::kKept;
    if (all.clusters % 2 == 1 || options.length == absl::ZeroDuration() ||
        !options.faults_library.empty()) {
      cluster.small_disk_bytes = options.small_disk_bytes;
    }
    std::filesystem::create_directories(cluster.directory);
    Prng of_cluster(random.Next());
    const absl::Time cluster_end = std::min(end, absl::Now() + options.cluster_length);
    ASSIGN_OR_RETURN(const Verdict verdict, Life(options, cluster, cluster_end, &of_cluster).Run());
    all.Add(verdict);
    if (verdict.violations.empty()) std::filesystem::remove_all(cluster.directory);
  } while (absl::Now() < end);
  const bool must_move = WantsKind(options, "move") || WantsKind(options, "drain");
  if (options.replicas > 0 && must_move && all.moves_completed == 0) {
    all.violations.push_back({"shards move", "no move was completed, so the run proves nothing"});
  }
  return all;
}

}  // namespace holdfast::testing
