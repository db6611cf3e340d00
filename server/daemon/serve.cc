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
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/disk_space.h"
#include "base/logging.h"
#include "base/monotonic_time.h"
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
#include "server/daemon/listed_addresses.h"
#include "server/daemon/memory_trimmer.h"
#include "server/daemon/serve_ailments.h"
#include "server/daemon/serve_damage.h"
#include "server/daemon/serve_data.h"
#include "server/daemon/serve_files.h"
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
constexpr absl::Duration kLoneRaiseWithin = absl::Seconds(5);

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
void KeepMembers(StopReasons* reasons, ServedPorts* ports) {
  ports->member.membership->Observe([reasons, ports,
                                     leaves = false](const Membership::View& view) mutable {
    ports->member.engine->RaiseTo(view->level);
    ports->member.engine->SetLoneSyncs(view->members.size() > 1 ? LogWriter::LoneSyncs::kOnThread
                                                                : LogWriter::LoneSyncs::kOnLoop);
    if (view->version == 0) return;
    SeekSafeguardAgreement(&ports->member);
    const ClusterMember* const self = view->Find(ports->data.dir->identity().node);
    if (self != nullptr && self->state == MemberState::kLeaving && !std::exchange(leaves, true)) {
      reasons->Post([ports] { SendClientsAway(ports); });
    }
    ports->member.engine->ReaderOf(ShardId(0))->Post([reasons, dir = ports->data.dir.get(), view] {
      const Identity& self = dir->identity();
      // Before anything of the level is stored here.
      absl::Status status = dir->RaiseLevel(view->level);
      status.Update(dir->WriteMembers(EncodeMembers(*view)));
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
void CompareStates(const ClusterMonitor::Reports& reports, StopReasons* reasons,
                   ServedMember* member) {
  std::vector<v1::NodeStatus> others;
  for (const auto& [other, heard] : reports) {
    if (heard.status.ok()) others.push_back(heard.report.status());
  }
  if (others.empty()) return;
  const size_t members = member->membership->Get()->members.size();
  member->reporter->Tell([=, others = std::move(others)](const peer::v1::NodeReport& own) {
    const std::string difference = DifferenceFromMajority(own.status(), others, members,
                                                          *member->cluster->placement()->table());
    if (difference.empty()) return;
    reasons->Fail(absl::DataLossError(
        absl::StrCat("this node's data differs from what the majority has: ", difference,
                     ". Keep its data for a bug report")));
  });
}

// Looks at the disk and the clocks now and then, on a thread that may wait for the disk.
void WatchDisk(ServedMember* member) {
  member->data.clock->Keep();
  member->disk_watch->Look();
  Executor* const loop = member->engine->first_loop();
  loop->Post([loop, member] {
    loop->RunAt(loop->MonotonicMicros() + kLookAtDiskMicros, [member] {
      member->engine->ReaderOf(ShardId(0))->Post([member] { WatchDisk(member); });
    });
  });
}

std::vector<std::string> NodeWarnings(const std::vector<InitialNode>& edited,
                                      const ServedMember& member, const ListeningPorts& ports) {
  std::vector<std::string> warnings = SecurityWarnings(member.process, ports);
  if (!member.data.addresses.warning.empty()) warnings.push_back(member.data.addresses.warning);
  if (std::string text = ListedAddressesText(edited, *member.membership->Get()); !text.empty())
    warnings.push_back(text);
  if (std::string rebuilt = RebuildWarning(*member.data.dir); !rebuilt.empty())
    warnings.push_back(rebuilt);
  if (std::string lent = member.data.ballast->Warning(); !lent.empty()) warnings.push_back(lent);
  if (std::string why = RefusalWarning(*member.data.dir); !why.empty()) warnings.push_back(why);
  if (std::string drill = DrillWarning(member.data); !drill.empty()) warnings.push_back(drill);
  for (std::string& text : member.inviter->Warnings()) warnings.push_back(std::move(text));
  if (!ports.empty()) {
    if (std::string text = member.bootstrap->Warning(); !text.empty()) warnings.push_back(text);
  }
  return warnings;
}

std::unique_ptr<NodeReporter> MakeReporter(const ServeConfig& config, ServedPorts* ports,
                                           ServedMember* member) {
  const Identity& identity = member->data.dir->identity();
  return std::make_unique<NodeReporter>(
      NodeReporter::Options{
          .cluster_id = identity.cluster.cluster_id,
          .node = identity.node,
          .disk = identity.disk,
          .version = kVersion,
          .time_zone_release = std::string(TimeZoneDataVersion()),
          .data_path = member->data.dir->path(),
          .disk_reserve_bytes = [member] { return member->disk_watch->FullBelowBytes(); },
          .prepare = std::bind_front(PrepareForLevel, &member->data),
          .warnings =
              [ports, edited = EditedEntries(config.initial_cluster, identity)] {
                return NodeWarnings(edited, ports->member, ports->listening());
              },
          .slow_sync_ms = [member] { return member->data.log->RecentSlowSyncMillis(); },
          .log_hangs = [member] { return member->data.log->Hangs(); },
          .zone = config.zone,
          .damage = [member] { return DamageReport(member->data); },
          .fill_findings = FindingsSource(
              config, [ports] { return ports->listening(); }, &ports->services),
          .security = [member] { return member->data.security->Report(); },
          .fill_file_tokens =
              [ports](peer::v1::NodeReport* report) {
                if (ports->has_open_ports) FillFileTokens(*ports->process.auth, report);
              },
          .after_file_check =
              [member](Task done) { member->start_check->AfterCheck(std::move(done)); }},
      member->cluster.get(), member->membership.get());
}

// Only callbacks use `ports`, which are not open yet.
absl::Status ConnectToOthers(const ServeConfig& config, StopReasons* reasons, ServedPorts* ports,
                             ServedMember* member) {
  ClusterNode::Options options;
  RETURN_IF_ERROR(PreparePlacement(config, member, &options));
  PrepareAilments(member, &options);
  options.placement_parts.on_sick_disks = [ports](NodeId changed, const ClusterFacts& facts) {
    OnSickDisks(changed, facts, ports->data.dir->identity().node, ports->grpc.get());
  };
  options.snapshot_bytes_per_second = config.snapshot_bytes_per_second;
  options.loop.send.pace = member->process.settings->pace();
  options.transport.append_bytes_max = member->process.memory.peer_send_bytes;
  options.transport.queued_bytes_max = member->process.memory.all_peers_send_bytes;
  options.transport.receive_bytes_max = member->process.memory.peer_receive_bytes;
  options.transport.names = member->process.names.get();
  options.transport.self.fenced_cluster_id = member->data.dir->identity().fenced_cluster_id;
  if (member->process.tls->dialer() != nullptr) {
    options.new_tls_session = [tls = member->process.tls.get()](NodeId to) {
      return tls->NewSessionTo(to);
    };
  }
  options.transport.on_other_cluster = [reasons, member](const peer::v1::Hello& hello) {
    if (member->data.is_new_alone && !member->has_others()) {
      reasons->Fail(ExpectedElsewhere(hello, member->data.dir->path()));
    }
    NoteOldCluster(hello, member);
  };
  options.hooks.on_peer_change = [member](size_t loop, const PeerChange& change) {
    LogPeerChange(loop, change);
    if (loop == 0 && change.kind == PeerChange::Kind::kUp) SeekSafeguardAgreement(member);
    // It may know of members what this node does not.
    if (loop == 0 && change.kind == PeerChange::Kind::kRefused) {
      member->monitor->Ask([](const ClusterMonitor::Reports&) {});
    }
  };
  options.hooks.on_left = [member](const ClusterMember& left) {
    spdlog::info("node {} has left the cluster", left.node.value());
    member->admin->Change(
        {.kind = MemberChange::Kind::kForget, .node = left.node, .disk = left.disk},
        [](const absl::StatusOr<MembersView>&) {});
  };
  options.hooks.on_fenced = [reasons, member, is_known = false](NodeId standby) mutable {
    if (std::exchange(is_known, true)) return;
    member->engine->ReaderOf(ShardId(0))->Post([reasons, member, standby] {
      reasons->Fail(MarkAsFenced(*member->data.dir, standby));
    });
  };
  options.hooks.on_quorum = [member](const QuorumReport& report) {
    LogQuorum(report, *member->cluster->placement()->table());
  };
  options.on_problem = [](const absl::Status& status) { spdlog::error("{}", status.ToString()); };
  member->cluster = std::make_unique<ClusterNode>(std::move(options), member->engine.get(),
                                                  member->membership.get());
  return absl::OkStatus();
}

// Only callbacks use `ports`, which are not open yet.
void WatchOthers(const ServeConfig& config, StopReasons* reasons, ServedPorts* ports,
                 ServedMember* member) {
  const Identity& identity = member->data.dir->identity();
  member->inviter =
      std::make_unique<Inviter>(identity, member->membership.get(), member->process.names.get());
  member->reporter = MakeReporter(config, ports, member);
  member->start_check = MakeStartCheck(config, member);
  member->monitor = std::make_unique<ClusterMonitor>(
      ClusterMonitor::Options{.cluster_id = identity.cluster.cluster_id,
                              .self = identity.node,
                              .names = member->process.names.get(),
                              .on_clock = LogClockChange,
                              .on_round =
                                  [reasons, ports, member](const ClusterMonitor::Reports& reports) {
                                    FollowSafeguards(reports, reasons, ports);
                                    CompareStates(reports, reasons, member);
                                    member->disk_watch->OnRound(reports);
                                    NoteRecoveredMembers(reports, member);
                                    MeasureMembers(reports, member);
                                  },
                              .routine_nodes = [member] { return NodesToWatch(*member); },
                              .ask_by_detour = std::bind_front(AskByDetour, std::cref(*member))},
      member->cluster->executor(), member->membership.get());
  member->disk_watch =
      std::make_unique<DiskWatch>(DiskWatch::Parts{.data_path = member->data.dir->path(),
                                                   .free_bytes_min = config.disk_free_bytes_min,
                                                   .engine = member->engine.get(),
                                                   .membership = member->membership.get(),
                                                   .disks = member->cluster->full_disks(),
                                                   .monitor = member->monitor.get(),
                                                   .placement = member->cluster->placement(),
                                                   .ballast = member->data.ballast.get()});
  member->clients = std::make_unique<ClientCounts>(
      ClientCounts::Options{
          .cluster_id = identity.cluster.cluster_id,
          .self = identity.node,
          .nodes_up = [cluster = member->cluster.get()] { return cluster->NodesUp(); }},
      member->membership.get(), member->process.names.get());
}

// What the cluster needs of the engine once that runs.
void ServeCluster(const ServeConfig& config, StopReasons* reasons, ServedMember* member) {
  member->admin = std::make_unique<ClusterAdmin>(
      ClusterAdmin::Parts{.engine = member->engine->router(),
                          .cluster = member->cluster.get(),
                          .membership = member->membership.get(),
                          .alone_only = config.sync_interval != absl::ZeroDuration(),
                          .has_test_clock = config.test_clock});
  member->bootstrap = std::make_unique<BootstrapService>(
      member->data.dir->identity(), config.initial_cluster,
      [admin = member->admin.get()](NodeId id, DiskId disk, const std::string& where,
                                    FeatureLevel level, BootstrapService::JoinDone done) {
        TakeIn(admin, id, disk, where, level, std::move(done));
      },
      /*origin=*/"", [member] { return member->cluster->placement()->table()->settings.replicas; });
  member->bootstrap->ServeReplacements(
      std::bind_front(&ClusterAdmin::ReplaceDamaged, member->admin.get()));
  member->bootstrap->ServeSecurity([member] { return member->data.security->Report(); });
  member->upgrade = std::make_unique<FeatureUpgrade>(
      FeatureUpgrade::Parts{.admin = member->admin.get(),
                            .monitor = member->monitor.get(),
                            .security = member->data.security.get(),
                            .self = member->data.dir->identity().node,
                            .blocking = member->engine->ReaderOf(ShardId(0)),
                            .prepare = std::bind_front(PrepareForLevel, &member->data)});
  member->raise = std::make_unique<OldDataRaise>(OldDataRaise::Parts{
      .membership = member->membership.get(),
      .monitor = member->monitor.get(),
      .upgrade = member->upgrade.get(),
      .executor = member->cluster->executor(),
      .on_older_member = [reasons](const absl::Status& status) { reasons->Fail(status); }});
  const std::string why_not_grow =
      member->data.has_drill_mark
          ? "a new member would push jobs, but " + DrillWarning(member->data)
          : "";
  member->service = std::make_unique<ClusterService>(
      ClusterService::Parts{.admin = member->admin.get(),
                            .engine = member->engine.get(),
                            .reporter = member->reporter.get(),
                            .monitor = member->monitor.get(),
                            .upgrade = member->upgrade.get(),
                            .placement = member->cluster->placement(),
                            .why_not_grow = why_not_grow});
}

std::unique_ptr<BackupService> MakeBackupService(const ServeConfig& config, ServedMember* member) {
  return std::make_unique<BackupService>(BackupService::Parts{
      .engine = member->engine.get(),
      .store = member->data.state.get(),
      .membership = member->membership.get(),
      .data_path = member->data.dir->path(),
      .disk_free_bytes_min = config.disk_free_bytes_min,
      .names = member->process.names.get(),
      .table = [member] { return member->cluster->placement()->table(); },
      .nodes_up = [member] { return SoundNodes(member->cluster.get()); },
      .safeguards = [member] { return member->data.security->record().needed(); }});
}

absl::Status OpenNodeStores(StopReasons* reasons, ServedData* data) {
  ASSIGN_OR_RETURN(std::unique_ptr<SegmentLogStore> log,
                   SegmentLogStore::Open(&PosixFileSystem(), data->dir->log_path(), {}));
  data->ballast = std::make_unique<Ballast>(log.get());
  data->ballast->LendIfFull(DiskSpaceOf(data->dir->path()));
  const StoredFiles* const log_files = log.get();
  data->log = std::make_unique<TimedLogStore>(std::move(log));
  RocksDbStateStoreOptions state;
  state.directory = data->dir->state_path();
  state.block_cache_bytes = data->process.memory.block_cache_bytes;
  state.compactions_max = static_cast<int>(data->process.memory.compactions);
  state.open_files_max = data->process.descriptors.store_files_max;
  state.on_warning = [](const char* message) { LogEvent(Severity::kWarning, "rocksdb", message); };
  state.on_damage = [reasons](const absl::Status& status) { reasons->Fail(status); };
  ASSIGN_OR_RETURN(data->state, OpenRocksDbStateStore(state));
  RETURN_IF_ERROR(MirrorSecurityRecord(data->dir->path()));
  data->scrubber = StartScrubber(log_files, data->state->files());
  return absl::OkStatus();
}

void MakeNodeEngine(const ServeConfig& config, StopReasons* reasons, ServedMember* member) {
  member->data.clock = std::make_unique<ClockKeeper>(
      member->data.dir.get(), config.test_clock ? SkippingClocks() : nullptr);
  NodeEngine::Options engine =
      EngineOptions(config, member->data.dir->identity(), member->process.memory);
  engine.clock = member->data.clock->clock();
  engine.on_disk_full = [member](const absl::Status& status) {
    member->disk_watch->OnFlush(status);
  };
  member->engine = std::make_unique<NodeEngine>(
      engine, member->data.log.get(), member->data.state.get(),
      [reasons](const absl::Status& status) { reasons->Fail(status); });
  for (size_t i = 0; i < member->engine->loop_count(); ++i) ReuseBlocksOn(member->engine->loop(i));
}

// A lone node needs only a few syncs for that. Its other ports wait, because not all of their
// clients retry.
void RaiseOldData(ServedMember* member) {
  member->raise->Start();
  const MonotonicTime deadline = MonotonicTime::Now() + kLoneRaiseWithin;
  while (!member->has_others() && member->raise->IsNeeded() && MonotonicTime::Now() < deadline) {
    absl::SleepFor(absl::Milliseconds(5));
  }
}

// Also starts the work that needs the address of a port.
absl::Status OpenNodePorts(const ServeConfig& config, StopReasons* reasons, ServedPorts* ports) {
  // Before gRPC's port, so that a client that has waited for that one finds both open.
  const absl::StatusOr<int> beanstalk_fd = config.listen_beanstalk.empty()
                                               ? absl::StatusOr<int>()
                                               : ListenOn(ports->data.addresses.beanstalk);
  ASSIGN_OR_RETURN(const std::string address, OpenGrpcPort(config, ports));
  KeepMembers(reasons, ports);
  ports->member.cluster->Start(address);
  ports->member.admin->Start(address);
  ports->member.monitor->Start();
  RaiseOldData(&ports->member);
  nlohmann::json addresses = {{"grpc", ports->grpc->address()}};
  if (!config.listen_beanstalk.empty()) {
    RETURN_IF_ERROR(OpenBeanstalkPort(config, beanstalk_fd, address, ports));
    addresses["beanstalk"] = ports->beanstalk->address();
  }
  RETURN_IF_ERROR(OpenHttpPort(config, ports));
  RETURN_IF_ERROR(OpenSqsPort(config, ports));
  ports->has_open_ports = true;
  StartPushers(config, address, ports->http.get(), &ports->services);
  if (ports->http != nullptr) addresses["http"] = ports->http->address();
  if (ports->sqs != nullptr) addresses["sqs"] = ports->sqs->address();
  return ports->data.dir->WritePorts(addresses.dump() + "\n");
}

PortCallbacks CallbacksInto(const ServedPorts* ports) {
  return {.write_metrics =
              [ports](MetricsText* text) {
                WriteNodeMetrics(ports->member, *ports->services.backups, *ports->grpc, text);
              },
          .is_draining = [ports] { return ports->grpc->is_draining(); },
          .methods = [ports] { return ports->has_open_ports ? ports->grpc->methods() : nullptr; }};
}

absl::Status StartServing(const ServeConfig& config, StopReasons* reasons, ServedNode* node) {
  RETURN_IF_ERROR(ReadServeFiles(config, &node->process));  // before a data directory is made
  WarnOfJwtRules(node->process.auth_settings);
  node->process.tls->Watch();
  reasons->OnReload([&config, node] {
    node->process.tls->Reload();
    return ReloadSettings(config, node->process.settings.get()) || node->process.tls->has_files();
  });
  RETURN_IF_ERROR(OpenWithBallast(config.data_dir, [&] {
    node->data.early_port.reset();
    node->data.dir.reset();
    return OpenDataDir(config, reasons, &node->data, &node->member.membership);
  }));
  // Until it serves, nothing has to be answered or handed over.
  const StopWhileStarting stop_while_starting;
  RETURN_IF_ERROR(OpenNodeStores(reasons, &node->data));
  MakeNodeEngine(config, reasons, &node->member);
  RETURN_IF_ERROR(ConnectToOthers(config, reasons, &node->ports, &node->member));
  WatchOthers(config, reasons, &node->ports, &node->member);
  RETURN_IF_ERROR(node->member.engine->Start(node->member.cluster->peers()));
  node->member.engine->RaiseTo(node->member.membership->Get()->level);  // before the first call
  node->member.disk_watch->Look();  // before the first job or report
  ServeCluster(config, reasons, &node->member);
  node->services.backups = MakeBackupService(config, &node->member);
  RETURN_IF_ERROR(StartServices(config, CallbacksInto(&node->ports), &node->services));
  return OpenNodePorts(config, reasons, &node->ports);
}

void LogStarted(const ServeConfig& config, const ServedMember& member,
                const ListeningPorts& ports) {
  const Identity& identity = member.data.dir->identity();
  spdlog::info("holdfast {} serves gRPC on {}: node {}, {} shards, data in {}, incarnation {}",
               kVersion, ports.at(kGrpcTls), identity.node.value(), identity.cluster.shards,
               config.data_dir, identity.incarnation);
  LogEmptyCluster(config, member.data);
  if (ports.contains(kBeanstalkTls)) {
    spdlog::info("serving the beanstalkd protocol on {}", ports.at(kBeanstalkTls));
  }
  if (ports.contains(kHttpTls)) spdlog::info("serving HTTP on {}", ports.at(kHttpTls));
  if (ports.contains(kSqsTls)) spdlog::info("serving SQS on {}", ports.at(kSqsTls));
  for (const TlsListener listener : kTlsListeners) {
    const TlsMode mode = member.process.tls->mode(listener);
    if (mode == TlsMode::kOff) continue;
    spdlog::info("TLS is {} for {} connections",
                 mode == TlsMode::kRequire ? "required" : "optional", kTlsListenerNames[listener]);
  }
  for (const std::string& warning : PlaintextWarnings(*member.process.tls, ports))
    LogEvent(Severity::kWarning, "plaintext_listener", warning);
  WarnIfOpenBehindProxy(config, member.process, *member.data.security, ports);
  if (config.grpc_server == "library") {
    spdlog::warn(
        "--grpc-server library has no effect, because only the built-in server exists. Remove the "
        "setting");
  }
  const std::vector<NodeId> standbys = StandbysOf(*member.membership->Get());
  if (!standbys.empty() && std::ranges::count(standbys, identity.node) == 0) {
    spdlog::info("this node starts no election until its standbys respond, or for {} s",
                 kAwaitStandbysMicros / 1'000'000);
  }
  if (config.sync_interval != absl::ZeroDuration()) {
    spdlog::warn("--sync interval: a crash may lose what was acknowledged in the last {} ms",
                 absl::ToInt64Milliseconds(config.sync_interval));
  }
}

void DrainBeanstalk(BeanstalkServer* beanstalk) {
  if (beanstalk == nullptr) return;
  spdlog::info("got SIGUSR1: beanstalkd clients get DRAINING for every put");
  beanstalk->Drain();
}

// First of all, since each file and socket counts.
void LimitConnections(const ServeConfig& config, ServedProcess* process) {
  const uint64_t limit = RaiseDescriptorLimit();
  const EngineThreads threads = {.event_loops = process->memory.loops + 2 * process->memory.readers,
                                 .compactions = process->memory.compactions};
  process->descriptors = ShareDescriptors(limit, config.connections_max, threads);
  if (process->memory.connections < process->descriptors.connections_max) {
    process->descriptors.connections_max = static_cast<uint32_t>(process->memory.connections);
    process->descriptors.connections_set_by = "--memory, unless --max-connections is set";
  }
  const uint32_t connections_max = process->descriptors.connections_max;
  process->connections =
      std::make_unique<ConnectionLimit>(connections_max, process->descriptors.connections_set_by);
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
  ServedProcess process;
  RETURN_IF_ERROR(ReadServeFiles(config, &process));
  WarnOfJwtRules(process.auth_settings);
  return CheckMayStartBesideMembers(config, *process.tls);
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
  node->process.memory = memory;
  node->process.settings = std::make_shared<RuntimeSettings>(config);
  LimitConnections(config, &node->process);
  if (absl::Status status = StartServing(config, &reasons, node.get()); !status.ok()) {
    if (absl::IsCancelled(status)) {
      spdlog::info("stopped: {}", std::string(status.message()));
      spdlog::default_logger()->flush();
      _exit(0);
    }
    // A lone node has nothing to be rebuilt from, and finds the same damage at its next start.
    if (node->member.membership != nullptr && node->member.has_others())
      RememberDamage(config.data_dir, status);
    status = WithRoomToStart(status, config.data_dir);
    spdlog::critical("holdfast cannot start: {}",
                     status.ToString(absl::StatusToStringMode::kWithNoExtraData));
    // What was begun is left as it is: a crash is always safe, a half-made node's stop is not.
    _exit(ExitCodeAfter(status, config));
  }
  LogStarted(config, node->member, node->ports.listening());
  FollowSafeguards({}, &reasons, &node->ports);
  // Even without a quorum: the other nodes may be started only after this one.
  NotifyServiceManager("READY=1\nSTATUS=listening on " + node->ports.grpc->address());
  WatchReadiness(&node->member, node->ports.grpc.get());
  WatchForHungLog(&node->member, node->ports.grpc.get());
  node->member.engine->ReaderOf(ShardId(0))->Post([member = &node->member] { WatchDisk(member); });
  auto test_clock = config.test_clock
                        ? std::make_unique<TestClockInput>(node->member.engine.get(),
                                                           node->services.schedules.get())
                        : nullptr;
  const absl::Status reason =
      reasons.Wait([&node] { DrainBeanstalk(node->ports.beanstalk.get()); });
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
