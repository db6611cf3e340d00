#include "server/daemon/serve.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/disk_space.h"
#include "base/logging.h"
#include "base/spare_poller.h"
#include "base/status_macros.h"
#include "base/version.h"
#include "replication/node/group.h"
#include "server/cluster/cluster_admin.h"
#include "server/cluster/cluster_node.h"
#include "server/cluster/cluster_service.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/data_dir/security_record.h"
#include "server/cluster/members/member_change.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/members/standbys.h"
#include "server/cluster/node_report.h"
#include "server/cluster/peers/bootstrap.h"
#include "server/cluster/peers/missing_disk.h"
#include "server/cluster/recovery/prepared_recovery.h"
#include "server/cluster/status/cluster_monitor.h"
#include "server/cluster/status/cluster_status.h"
#include "server/cluster/status/quorum_watch.h"
#include "server/cluster/status/state_watch.h"
#include "server/daemon/ballast.h"
#include "server/daemon/disk_watch.h"
#include "server/daemon/exhaustion.h"
#include "server/daemon/fence_mark.h"
#include "server/daemon/memory_trimmer.h"
#include "server/daemon/serve_ailments.h"
#include "server/daemon/serve_damage.h"
#include "server/daemon/serve_data.h"
#include "server/daemon/serve_findings.h"
#include "server/daemon/serve_http.h"
#include "server/daemon/serve_memory.h"
#include "server/daemon/serve_node.h"
#include "server/daemon/serve_notify.h"
#include "server/daemon/serve_placement.h"
#include "server/daemon/serve_ports.h"
#include "server/daemon/serve_push.h"
#include "server/daemon/serve_readiness.h"
#include "server/daemon/serve_safeguards.h"
#include "server/daemon/serve_scrub.h"
#include "server/daemon/serve_security.h"
#include "server/daemon/serve_signals.h"
#include "server/daemon/serve_sqs.h"
#include "server/daemon/serve_stop.h"
#include "server/daemon/serve_support.h"
#include "server/daemon/test_clock.h"
#include "server/daemon/test_clock_input.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/node/node_engine.h"
#include "server/frontend/beanstalk/beanstalk_server.h"
#include "server/frontend/grpc/grpc_server.h"
#include "server/net/blocks/block_cache.h"
#include "server/net/listener.h"
#include "server/services/schedule/time_zones.h"
#include "server/services/support/runtime_settings.h"
#include "storage/log/segment_log_store.h"
#include "storage/posix_file_system.h"
#include "storage/rocksdb/rocksdb_state_store.h"

namespace holdfast {
namespace {

constexpr int64_t kLookAtDiskMicros = 500'000;
// Its nodes dial this one every second or so.
constexpr int64_t kFormerClusterSilentMicros = 30'000'000;
constexpr char kFormerClusterRunsWarning[] =
    "the cluster from which this node has taken over is running and is not fenced, so both may "
    "hand out the same jobs. Stop its nodes, and remove their addresses from your clients";

// Of the queues of a new cluster that have none of their own: 25 attempts take 13 to 16
// hours.
constexpr RetryPolicy kNewDefaultRetry = {.max_attempts = 25,
                                          .backoff_min = LogDuration::Seconds(1),
                                          .backoff_max = LogDuration::Seconds(60 * 60),
                                          .multiplier_percent = 200};

// The first voters of each shard, if this node is one of them.
std::vector<ReplicaId> InitialVoters(const Identity& identity) {
  const InitialMember* const self = identity.cluster.Find(identity.node);
  if (self == nullptr || self->disk != identity.disk) return {};
  std::vector<ReplicaId> voters;
  for (const InitialMember& member : identity.cluster.members) {
    voters.push_back(ReplicaOf(member.node, member.disk));
  }
  std::sort(voters.begin(), voters.end());
  return voters;
}

NodeEngine::Options EngineOptions(const ServeConfig& config, const Identity& identity,
                                  const MemoryBudget& memory) {
  NodeEngine::Options options;
  options.initial_voters = InitialVoters(identity);
  // Clusters that older versions made keep theirs, which is none.
  if (!options.initial_voters.empty() && identity.cluster.level >= kLevelOfDefaultRetry) {
    options.new_default_retry = kNewDefaultRetry;
  }
  options.node = identity.node;
  options.disk = identity.disk;
  options.incarnation = identity.incarnation;
  options.cluster_id = identity.cluster.cluster_id;
  options.shards = identity.cluster.shards;
  options.loops = static_cast<uint32_t>(memory.loops);
  options.payload_size_bytes_max =
      config.body_bytes_max + static_cast<uint32_t>(kAttributeBytesMax) + 4096;
  options.log.sync_interval = config.sync_interval;
  options.log.bytes_per_second = config.log_bytes_per_second;
  SizeEngine(memory, &options);
  return options;
}

void LogPeerChange(size_t loop, const PeerChange& change) {
  if (loop != 0 || change.via != NodeId()) return;
  const uint64_t node = change.node.value();
  const std::vector<LogField> fields = {{"member", node}};
  switch (change.kind) {
    case PeerChange::Kind::kUp:
      return LogEvent(Severity::kInfo, "member_connected", absl::StrCat("connected to node ", node),
                      fields);
    case PeerChange::Kind::kDown:
      return LogEvent(Severity::kWarning, "member_lost",
                      absl::StrCat("lost the connection to node ", node, ": ", change.why), fields);
    case PeerChange::Kind::kRefused:
      return LogEvent(Severity::kError, "member_refused",
                      absl::StrCat("no connection to node ", node, ": ", change.why), fields);
    case PeerChange::Kind::kUnreached:
      return LogEvent(Severity::kWarning, "member_lost",
                      absl::StrCat("node ", node,
                                   " cannot be reached, and this node keeps trying: ", change.why),
                      fields);
  }
}

void LogQuorum(const QuorumReport& report, const PlacementTable& table) {
  if (report.change == QuorumWatch::Change::kBack) {
    return LogEvent(
        Severity::kInfo, "quorum_recovered",
        absl::StrCat("the quorum is back after ", report.lasted_micros / 1'000'000, " s"));
  }
  LogEvent(Severity::kError, "quorum_lost",
           QuorumText(report) + ". Until enough of them are back, " +
               (table.is_placed() ? "shard 0 cannot serve its queues or the tokens"
                                  : "this node cannot serve clients"));
}

void LogClockChange(NodeId node, const ClockOffset& clock, ClockWatch::Change change) {
  const std::vector<LogField> fields = {{"member", node.value()}};
  if (change == ClockWatch::Change::kRight) {
    return LogEvent(Severity::kInfo, "clock_recovered",
                    absl::StrCat("the clock of node ", node.value(), " is synchronized again"),
                    fields);
  }
  LogEvent(Severity::kWarning, "clock_skew",
           ClockText(node, clock) + " of this node's: make sure that both are synchronized",
           fields);
}

// Keeps each later table of members, on a thread that may wait for the disk. A table that says that
// this node is leaving sends its clients away; one without this node ends it.
void KeepMembers(StopReasons* reasons, ServedNode* node) {
  node->membership->Observe([reasons, node, leaves = false](const Membership::View& view) mutable {
    node->engine->RaiseTo(view->level);
    node->engine->SetLoneSyncs(view->members.size() > 1 ? LogWriter::LoneSyncs::kOnThread
                                                        : LogWriter::LoneSyncs::kOnLoop);
    if (view->version == 0) return;
    SeekSafeguardAgreement(node);
    const ClusterMember* const self = view->Find(node->data->identity().node);
    if (self != nullptr && self->state == MemberState::kLeaving && !std::exchange(leaves, true)) {
      reasons->Post([node] { SendClientsAway(node); });
    }
    node->engine->ReaderOf(ShardId(0))->Post([reasons, data = node->data.get(), view] {
      const Identity& self = data->identity();
      // Before anything of the level is stored here.
      absl::Status status = data->RaiseLevel(view->level);
      status.Update(data->WriteMembers(EncodeMembers(*view)));
      status.Update(CheckStillMember(*view, self.node, self.disk));
      if (!status.ok()) reasons->Fail(status);
    });
  });
}

// Takes a node that was added into the cluster.
void TakeIn(ClusterAdmin* admin, NodeId node, DiskId disk, const std::string& address,
            FeatureLevel level, BootstrapService::JoinDone done) {
  admin->Change({.kind = MemberChange::Kind::kJoin,
                 .node = node,
                 .address = address,
                 .disk = disk,
                 .level = level},
                [done = std::move(done)](absl::StatusOr<MembersView> members) mutable {
                  if (!members.ok()) return std::move(done)(members.status());
                  std::move(done)(EncodeMembers(*members));
                });
}

// After each round of questions to the other nodes. A copy that differs from the majority's must
// not be led from, nor be copied to others.
void CompareStates(const ClusterMonitor::Reports& reports, StopReasons* reasons, ServedNode* node) {
  std::vector<v1::NodeStatus> others;
  for (const auto& [other, heard] : reports) {
    if (heard.status.ok()) others.push_back(heard.report.status());
  }
  if (others.empty()) return;
  const size_t members = node->membership->Get()->members.size();
  node->reporter->Tell([=, others = std::move(others)](const peer::v1::NodeReport& own) {
    const std::string difference =
        DifferenceFromMajority(own.status(), others, members, *node->cluster->placement()->table());
    if (difference.empty()) return;
    reasons->Fail(absl::DataLossError(
        absl::StrCat("this node's data differs from what the majority has: ", difference,
                     ". Keep its data for a bug report")));
  });
}

// Looks at the disk and the clocks now and then, on a thread that may wait for the disk.
void WatchDisk(ServedNode* node) {
  node->clock->Keep();
  node->disk_watch->Look();
  Executor* const loop = node->engine->first_loop();
  loop->Post([loop, node] {
    loop->RunAt(loop->MonotonicMicros() + kLookAtDiskMicros,
                [node] { node->engine->ReaderOf(ShardId(0))->Post([node] { WatchDisk(node); }); });
  });
}

std::vector<std::string> NodeWarnings(const ServedNode& node) {
  std::vector<std::string> warnings = SecurityWarnings(node);
  if (std::string rebuilt = RebuildWarning(node); !rebuilt.empty()) warnings.push_back(rebuilt);
  if (std::string lent = node.ballast->Warning(); !lent.empty()) warnings.push_back(lent);
  if (std::string why = RefusalWarning(*node.data); !why.empty()) warnings.push_back(why);
  for (std::string& text : node.inviter->Warnings()) warnings.push_back(std::move(text));
  if (node.has_open_ports) {
    if (std::string text = node.bootstrap->Warning(); !text.empty()) warnings.push_back(text);
  }
  const int64_t heard = node.former_cluster_heard_micros;
  if (heard != 0 &&
      node.cluster->executor()->MonotonicMicros() - heard < kFormerClusterSilentMicros) {
    warnings.emplace_back(kFormerClusterRunsWarning);
  }
  return warnings;
}

std::unique_ptr<NodeReporter> MakeReporter(const ServeConfig& config, ServedNode* node) {
  const Identity& identity = node->data->identity();
  return std::make_unique<NodeReporter>(
      NodeReporter::Options{
          .cluster_id = identity.cluster.cluster_id,
          .node = identity.node,
          .disk = identity.disk,
          .version = kVersion,
          .time_zone_release = std::string(TimeZoneDataVersion()),
          .data_path = node->data->path(),
          .disk_reserve_bytes = [node] { return node->disk_watch->FullBelowBytes(); },
          .prepare = [data =
                          node->data.get()](FeatureLevel level) { return data->RaiseLevel(level); },
          .warnings = [node] { return NodeWarnings(*node); },
          .slow_sync_ms = [node] { return node->log->RecentSlowSyncMillis(); },
          .log_hangs = [node] { return node->log->Hangs(); },
          .zone = config.zone,
          .damage = [node] { return DamageReport(*node); },
          .fill_findings = FindingsSource(config, node),
          .security = [node] { return node->security->Report(); }},
      node->cluster.get(), node->membership.get());
}

absl::Status ConnectToOthers(const ServeConfig& config, StopReasons* reasons, ServedNode* node) {
  ClusterNode::Options options;
  RETURN_IF_ERROR(PreparePlacement(config, node, &options));
  PrepareAilments(node, &options);
  options.snapshot_bytes_per_second = config.snapshot_bytes_per_second;
  options.loop.send.pace = node->settings->pace();
  options.transport.append_bytes_max = node->memory.peer_send_bytes;
  options.transport.queued_bytes_max = node->memory.all_peers_send_bytes;
  options.transport.receive_bytes_max = node->memory.peer_receive_bytes;
  options.transport.names = node->names.get();
  options.transport.self.fenced_cluster_id = node->data->identity().fenced_cluster_id;
  if (node->tls->dialer() != nullptr) {
    options.new_tls_session = [tls = node->tls.get()](NodeId to) { return tls->NewSessionTo(to); };
  }
  if (node->is_new_alone) {
    options.transport.on_other_cluster = [reasons, node](const peer::v1::Hello& hello) {
      if (!node->has_others()) reasons->Fail(ExpectedElsewhere(hello, node->data->path()));
    };
  }
  if (node->data->identity().former_cluster_id != node->data->identity().fenced_cluster_id) {
    options.transport.on_other_cluster = [node](const peer::v1::Hello& hello) {
      if (hello.identity().cluster_id() != node->data->identity().former_cluster_id) return;
      const int64_t now = node->cluster->executor()->MonotonicMicros();
      const int64_t before = node->former_cluster_heard_micros.exchange(now);
      if (before == 0 || now - before >= kFormerClusterSilentMicros) {
        spdlog::error("{}", kFormerClusterRunsWarning);
      }
    };
  }
  options.hooks.on_peer_change = [node](size_t loop, const PeerChange& change) {
    LogPeerChange(loop, change);
    if (loop == 0 && change.kind == PeerChange::Kind::kUp) SeekSafeguardAgreement(node);
    // It may know of members what this node does not.
    if (loop == 0 && change.kind == PeerChange::Kind::kRefused) {
      node->monitor->Ask([](const ClusterMonitor::Reports&) {});
    }
  };
  options.hooks.on_left = [node](const ClusterMember& member) {
    spdlog::info("node {} has left the cluster", member.node.value());
    node->admin->Change(
        {.kind = MemberChange::Kind::kForget, .node = member.node, .disk = member.disk},
        [](const absl::StatusOr<MembersView>&) {});
  };
  options.hooks.on_fenced = [reasons, node, is_known = false](NodeId standby) mutable {
    if (std::exchange(is_known, true)) return;
    node->engine->ReaderOf(ShardId(0))->Post([reasons, node, standby] {
      reasons->Fail(MarkAsFenced(*node->data, standby));
    });
  };
  options.hooks.on_quorum = [node](const QuorumReport& report) {
    LogQuorum(report, *node->cluster->placement()->table());
  };
  options.on_problem = [](const absl::Status& status) { spdlog::error("{}", status.ToString()); };
  node->cluster =
      std::make_unique<ClusterNode>(std::move(options), node->engine.get(), node->membership.get());
  return absl::OkStatus();
}

void WatchOthers(const ServeConfig& config, StopReasons* reasons, ServedNode* node) {
  const Identity& identity = node->data->identity();
  node->inviter = std::make_unique<Inviter>(identity, node->membership.get(), node->names.get());
  node->reporter = MakeReporter(config, node);
  node->monitor = std::make_unique<ClusterMonitor>(
      ClusterMonitor::Options{.cluster_id = identity.cluster.cluster_id,
                              .self = identity.node,
                              .names = node->names.get(),
                              .on_clock = LogClockChange,
                              .on_round =
                                  [reasons, node](const ClusterMonitor::Reports& reports) {
                                    FollowSafeguards(reports, reasons, node);
                                    CompareStates(reports, reasons, node);
                                    node->disk_watch->OnRound(reports);
                                    MeasureMembers(reports, node);
                                  },
                              .routine_nodes = [node] { return NodesToWatch(*node); },
                              .ask_by_detour = std::bind_front(AskByDetour, std::cref(*node))},
      node->cluster->executor(), node->membership.get());
  node->disk_watch =
      std::make_unique<DiskWatch>(DiskWatch::Parts{.data_path = node->data->path(),
                                                   .free_bytes_min = config.disk_free_bytes_min,
                                                   .engine = node->engine.get(),
                                                   .membership = node->membership.get(),
                                                   .disks = node->cluster->full_disks(),
                                                   .monitor = node->monitor.get(),
                                                   .placement = node->cluster->placement(),
                                                   .ballast = node->ballast.get()});
  node->clients = std::make_unique<ClientCounts>(
      ClientCounts::Options{
          .cluster_id = identity.cluster.cluster_id,
          .self = identity.node,
          .nodes_up = [cluster = node->cluster.get()] { return cluster->NodesUp(); }},
      node->membership.get(), node->names.get());
}

// What the cluster needs of the engine once that runs.
void ServeCluster(const ServeConfig& config, ServedNode* node) {
  node->admin = std::make_unique<ClusterAdmin>(
      ClusterAdmin::Parts{.engine = node->engine->router(),
                          .cluster = node->cluster.get(),
                          .membership = node->membership.get(),
                          .alone_only = config.sync_interval != absl::ZeroDuration(),
                          .has_test_clock = config.test_clock});
  node->bootstrap = std::make_unique<BootstrapService>(
      node->data->identity(), config.initial_cluster,
      [admin = node->admin.get()](NodeId id, DiskId disk, const std::string& where,
                                  FeatureLevel level, BootstrapService::JoinDone done) {
        TakeIn(admin, id, disk, where, level, std::move(done));
      },
      /*origin=*/"", [node] { return node->cluster->placement()->table()->settings.replicas; });
  node->bootstrap->ServeReplacements(
      std::bind_front(&ClusterAdmin::ReplaceDamaged, node->admin.get()));
  node->bootstrap->ServeSecurity([node] { return node->security->Report(); });
  node->upgrade = std::make_unique<FeatureUpgrade>(
      FeatureUpgrade::Parts{.admin = node->admin.get(),
                            .monitor = node->monitor.get(),
                            .self = node->data->identity().node,
                            .blocking = node->engine->ReaderOf(ShardId(0)),
                            .prepare = [data = node->data.get()](FeatureLevel level) {
                              return data->RaiseLevel(level);
                            }});
  node->service = std::make_unique<ClusterService>(
      ClusterService::Parts{.admin = node->admin.get(),
                            .engine = node->engine.get(),
                            .reporter = node->reporter.get(),
                            .monitor = node->monitor.get(),
                            .upgrade = node->upgrade.get(),
                            .placement = node->cluster->placement()});
  node->backups = std::make_unique<BackupService>(
      BackupService::Parts{.engine = node->engine.get(),
                           .store = node->state.get(),
                           .membership = node->membership.get(),
                           .data_path = node->data->path(),
                           .disk_free_bytes_min = config.disk_free_bytes_min,
                           .names = node->names.get(),
                           .table = [node] { return node->cluster->placement()->table(); },
                           .nodes_up = [node] { return SoundNodes(*node); },
                           .safeguards = [node] { return node->security->record().needed(); }});
}

absl::Status OpenNodeStores(StopReasons* reasons, ServedNode* node) {
  ASSIGN_OR_RETURN(std::unique_ptr<SegmentLogStore> log,
                   SegmentLogStore::Open(&PosixFileSystem(), node->data->log_path(), {}));
  node->ballast = std::make_unique<Ballast>(log.get());
  node->ballast->LendIfFull(DiskSpaceOf(node->data->path()));
  const StoredFiles* const log_files = log.get();
  node->log = std::make_unique<TimedLogStore>(std::move(log));
  RocksDbStateStoreOptions state;
  state.directory = node->data->state_path();
  state.block_cache_bytes = node->memory.block_cache_bytes;
  state.compactions_max = static_cast<int>(node->memory.compactions);
  state.open_files_max = node->descriptors.store_files_max;
  state.on_warning = [](const char* message) { LogEvent(Severity::kWarning, "rocksdb", message); };
  state.on_damage = [reasons](const absl::Status& status) { reasons->Fail(status); };
  ASSIGN_OR_RETURN(node->state, OpenRocksDbStateStore(state));
  RETURN_IF_ERROR(MirrorSecurityRecord(node->data->path()));
  node->scrubber = StartScrubber(log_files, node->state->files());
  return absl::OkStatus();
}

absl::Status StartServing(const ServeConfig& config, StopReasons* reasons, ServedNode* node) {
  RETURN_IF_ERROR(CheckPushFiles(config));  // before a data directory is made
  RETURN_IF_ERROR(CheckAuthFiles(config));
  RETURN_IF_ERROR(OpenTls(config, node));
  node->tls->Watch();
  reasons->OnReload([&config, node] {
    node->tls->Reload();
    return ReloadSettings(config, node) || node->tls->has_files();
  });
  RETURN_IF_ERROR(OpenWithBallast(config.data_dir, [&] {
    node->early_port.reset();
    node->data.reset();
    return OpenDataDir(config, reasons, node);
  }));
  const Identity& identity = node->data->identity();
  // Until it serves, nothing has to be answered or handed over.
  const StopWhileStarting stop_while_starting;
  RETURN_IF_ERROR(OpenNodeStores(reasons, node));
  node->clock = std::make_unique<ClockKeeper>(node->data.get(),
                                              config.test_clock ? SkippingClocks() : nullptr);
  NodeEngine::Options engine = EngineOptions(config, identity, node->memory);
  engine.clock = node->clock->clock();
  engine.on_disk_full = [node](const absl::Status& status) { node->disk_watch->OnFlush(status); };
  node->engine = std::make_unique<NodeEngine>(
      engine, node->log.get(), node->state.get(),
      [reasons](const absl::Status& status) { reasons->Fail(status); });
  for (size_t i = 0; i < node->engine->loop_count(); ++i) ReuseBlocksOn(node->engine->loop(i));
  RETURN_IF_ERROR(ConnectToOthers(config, reasons, node));
  WatchOthers(config, reasons, node);
  RETURN_IF_ERROR(node->engine->Start(node->cluster->peers()));
  node->disk_watch->Look();  // before the first job or report
  ServeCluster(config, node);
  RETURN_IF_ERROR(StartServices(config, node));
  // Before gRPC's port, so that a client that has waited for that one finds both open.
  const absl::StatusOr<int> beanstalk_fd =
      config.listen_beanstalk.empty() ? absl::StatusOr<int>() : ListenOn(config.listen_beanstalk);
  ASSIGN_OR_RETURN(const std::string address, OpenGrpcPort(config, node));
  KeepMembers(reasons, node);
  node->cluster->Start(address);
  node->admin->Start(address);
  node->monitor->Start();
  nlohmann::json ports = {{"grpc", node->grpc->address()}};
  if (!config.listen_beanstalk.empty()) {
    RETURN_IF_ERROR(OpenBeanstalkPort(config, beanstalk_fd, address, node));
    ports["beanstalk"] = node->beanstalk->address();
  }
  RETURN_IF_ERROR(OpenHttpPort(config, node));
  RETURN_IF_ERROR(OpenSqsPort(config, node));
  node->has_open_ports = true;
  StartPushers(config, address, node);
  if (node->http != nullptr) ports["http"] = node->http->address();
  if (node->sqs != nullptr) ports["sqs"] = node->sqs->address();
  return node->data->WritePorts(ports.dump() + "\n");
}

void LogStarted(const ServeConfig& config, const ServedNode& node) {
  const Identity& identity = node.data->identity();
  spdlog::info("holdfast {} serves gRPC on {}: node {}, {} shards, data in {}, incarnation {}",
               kVersion, node.grpc->address(), identity.node.value(), identity.cluster.shards,
               config.data_dir, identity.incarnation);
  if (node.beanstalk != nullptr) {
    spdlog::info("serving the beanstalkd protocol on {}", node.beanstalk->address());
  }
  if (node.http != nullptr) spdlog::info("serving HTTP on {}", node.http->address());
  if (node.sqs != nullptr) spdlog::info("serving SQS on {}", node.sqs->address());
  for (const TlsListener listener : kTlsListeners) {
    const TlsMode mode = node.tls->mode(listener);
    if (mode == TlsMode::kOff) continue;
    spdlog::info("TLS is {} for {} connections",
                 mode == TlsMode::kRequire ? "required" : "optional", kTlsListenerNames[listener]);
  }
  for (const std::string& warning : PlaintextWarnings(node))
    LogEvent(Severity::kWarning, "plaintext_listener", warning);
  if (config.grpc_server == "library") {
    spdlog::warn(
        "--grpc-server library has no effect, because only the built-in server exists. Remove the "
        "setting");
  }
  const std::vector<NodeId> standbys = StandbysOf(*node.membership->Get());
  if (!standbys.empty() && std::ranges::count(standbys, identity.node) == 0) {
    spdlog::info("this node starts no election until its standbys respond, or for {} s",
                 kAwaitStandbysMicros / 1'000'000);
  }
  if (config.sync_interval != absl::ZeroDuration()) {
    spdlog::warn("--sync interval: a crash may lose what was acknowledged in the last {} ms",
                 absl::ToInt64Milliseconds(config.sync_interval));
  }
}

void DrainBeanstalk(ServedNode* node) {
  if (node->beanstalk == nullptr) return;
  spdlog::info("got SIGUSR1: beanstalkd clients get DRAINING for every put");
  node->beanstalk->Drain();
}

// First of all, since each file and socket counts.
void LimitConnections(const ServeConfig& config, ServedNode* node) {
  const uint64_t limit = RaiseDescriptorLimit();
  const EngineThreads threads = {.event_loops = node->memory.loops + 2 * node->memory.readers,
                                 .compactions = node->memory.compactions};
  node->descriptors = ShareDescriptors(limit, config.connections_max, threads);
  if (node->memory.connections < node->descriptors.connections_max) {
    node->descriptors.connections_max = static_cast<uint32_t>(node->memory.connections);
    node->descriptors.connections_set_by = "--memory, unless --max-connections is set";
  }
  const uint32_t connections_max = node->descriptors.connections_max;
  node->connections =
      std::make_unique<ConnectionLimit>(connections_max, node->descriptors.connections_set_by);
  if (config.connections_max > connections_max) {
    spdlog::warn("--max-connections is {}, but the limit on open files, {}, has room for {}",
                 config.connections_max, limit, connections_max);
  }
}

int ExitCodeAfter(const absl::Status& failure, const ServeConfig& config) {
  return IsNoLongerMember(failure) ? static_cast<int>(config.removed_exit_code) : 1;
}

}  // namespace

absl::Status CheckServeFiles(const ServeConfig& config) {
  RETURN_IF_ERROR(CheckPushFiles(config));
  RETURN_IF_ERROR(CheckAuthFiles(config));
  ServedNode node;
  return OpenTls(config, &node);
}

int Serve(const ServeConfig& config) {
  ExitOnExhaustion(config.log_format);
  SetUpLogging(config.log_level, config.log_format == "json" ? LogStyle::kJson : LogStyle::kText);
  KeepRecentLog();
  const MemoryBudget memory = PlanNodeMemory(config);
  TuneAllocator(memory);
  StopReasons reasons;
  const SparePoller spare_poller;
  MemoryTrimmer trimmer(memory.total_bytes);
  auto node = std::make_unique<ServedNode>();
  node->memory = memory;
  node->settings = std::make_shared<RuntimeSettings>(config);
  LimitConnections(config, node.get());
  if (absl::Status status = StartServing(config, &reasons, node.get()); !status.ok()) {
    if (absl::IsCancelled(status)) {
      spdlog::info("stopped: {}", std::string(status.message()));
      spdlog::default_logger()->flush();
      _exit(0);
    }
    // A lone node has nothing to be rebuilt from, and finds the same damage at its next start.
    if (node->membership != nullptr && node->has_others()) RememberDamage(config.data_dir, status);
    status = WithRoomToStart(status, config.data_dir);
    spdlog::critical("holdfast cannot start: {}",
                     status.ToString(absl::StatusToStringMode::kWithNoExtraData));
    // What was begun is left as it is: a crash is always safe, a half-made node's stop is not.
    _exit(ExitCodeAfter(status, config));
  }
  LogStarted(config, *node);
  FollowSafeguards({}, &reasons, node.get());
  // Even without a quorum: the other nodes may be started only after this one.
  NotifyServiceManager("READY=1\nSTATUS=listening on " + node->grpc->address());
  WatchReadiness(node.get());
  WatchForHungLog(node.get());
  node->engine->ReaderOf(ShardId(0))->Post([node = node.get()] { WatchDisk(node); });
  auto test_clock = config.test_clock ? std::make_unique<TestClockInput>(node.get()) : nullptr;
  const absl::Status reason = reasons.Wait([&node] { DrainBeanstalk(node.get()); });
  NotifyServiceManager("STOPPING=1\nSTATUS=stopping");
  if (!reason.ok()) EndFailed(node.get(), reason, ExitCodeAfter(reason, config));
  spdlog::info("stopping");
  test_clock.reset();
  StopInOrder(std::move(node));
  // The disk may have failed during the last flush.
  const absl::Status failure = reasons.failure();
  if (failure.ok()) {
    spdlog::info("stopped");
  } else {
    RememberDamage(config.data_dir, failure);
    spdlog::critical("holdfast exits: {}", failure.ToString());
  }
  spdlog::default_logger()->flush();
  return failure.ok() ? 0 : 1;
}

}  // namespace holdfast
