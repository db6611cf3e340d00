#include "server/daemon/serve_http.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/disk_space.h"
#include "base/logging.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "base/stderr_log.h"
#include "base/version.h"
#include "base/warnings/warning_table.h"
#include "queue/model/feature_level.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/host_guard.h"
#include "server/cluster/data_dir/disk_reserve.h"
#include "server/cluster/placement/redundancy.h"
#include "server/cluster/status/cluster_status.h"
#include "server/cluster/status/token_comparison.h"
#include "server/config/address.h"
#include "server/daemon/serve_iron.h"
#include "server/daemon/serve_placement.h"
#include "server/daemon/serve_push.h"
#include "server/daemon/serve_readiness.h"
#include "server/daemon/serve_standbys.h"
#include "server/engine/warning_log.h"
#include "server/frontend/console/console.h"
#include "server/frontend/json/http_auth.h"
#include "server/frontend/json/json_mapping.h"
#include "server/net/listener.h"

namespace holdfast {
namespace {

void WriteWarningMetrics(MetricsText* text) {
  text->Counter("holdfast_warnings_total",
                "Calls with a warning that this node found, including rejected ones.");
  for (const WarningKind* kind : AllWarningKinds()) {
    if (!kind->is_from_server) continue;
    text->Value(WarningCount(*kind), MetricLabel("code", kind->code));
  }
}

void WriteDiskMetrics(const ServedMember& member, uint64_t free_bytes_min, MetricsText* text) {
  const StateStats state = member.data.state->Stats();
  text->Gauge("holdfast_log_bytes", "Size of the log's files.")
      .Value(member.data.log->Usage().file_bytes);
  text->Gauge("holdfast_state_bytes", "Size of the state store's files.").Value(state.disk_bytes);
  text->Counter("holdfast_flushes_total", "Flushes to the state store.").Value(state.flushes);
  text->Gauge("holdfast_compaction_debt_bytes", "Data that waits for compaction.")
      .Value(state.compaction_debt_bytes);
  const std::optional<DiskSpace> disk = DiskSpaceOf(member.data.dir->path());
  if (!disk.has_value()) return;
  text->Gauge("holdfast_disk_size_bytes", "Size of the data directory's file system.")
      .Value(disk->total_bytes);
  text->Gauge("holdfast_disk_free_bytes", "Free space on the data directory's file system.")
      .Value(disk->free_bytes);
  text->Gauge("holdfast_disk_reserve_bytes", "With less free space, the disk is nearly full.")
      .Value(DiskReserve::BytesFor(free_bytes_min, disk->total_bytes) +
             member.disk_watch->OwedBytes());
}

void MeasurePlacement(ServedMember* member) {
  PlacementAgent* const agent = member->cluster->placement();
  const auto facts = agent->facts();
  member->redundancy_metrics.Observe(
      JudgeRedundancy({*agent->table(), *member->membership->Get(), *facts,
                       member->data.dir->identity().cluster.shards}));
  const bool plans =
      member->engine->leaders()->NodeOf(ShardId(0)) == member->data.dir->identity().node;
  if (!plans || !agent->table()->is_placed()) return member->placement_metrics.Forget();
  agent->Ask([member](const absl::StatusOr<PlacementAgent::Survey>& survey) {
    if (!survey.ok()) return member->placement_metrics.Forget();
    member->placement_metrics.Observe(survey->AsCase());
  });
}

using HostCheck = std::function<bool(const HttpRequest&)>;

HttpHandler HostGuarded(HostCheck is_served, HttpHandler handler) {
  return [is_served = std::move(is_served), handler = std::move(handler)](HttpRequest&& request,
                                                                          HttpRespond&& respond) {
    if (is_served(request)) return handler(std::move(request), std::move(respond));
    respond(HttpError(403, absl::StrCat("The Host header '", Printable(request.host.substr(0, 255)),
                                        "' is not a name of this node. Use localhost or an IP "
                                        "address, or add the name to --http-hosts.")));
    return HttpCancel();
  };
}

std::vector<HttpRoute> RoutesOf(ServedPorts* ports,
                                const std::shared_ptr<const auth::HostGuard>& hosts) {
  auth::Gatekeeper* const gatekeeper = ports->process.auth->gatekeeper();
  // With TLS, the certificate already keeps out a page that rebinds its name to this machine.
  const HostCheck is_own = [hosts](const HttpRequest& request) {
    return request.connection->tls || hosts->IsOwn(request.host);
  };
  const HostCheck is_private = [hosts](const HttpRequest& request) {
    return request.connection->tls || hosts->IsOwnOrPrivate(request.host);
  };
  // Such a page has no valid token either, and the handler refuses every other one.
  const HostCheck may_scrape = [is_private, gatekeeper](const HttpRequest& request) {
    return is_private(request) || gatekeeper->TakesAsSecret(auth::BearerOf(request.authorization));
  };
  const auto metrics = [ports](const HttpRequest&, const HttpRespond& respond) {
    const bool waits = ports->services.collector->Scrape([respond](const std::string& text) {
      respond({.content_type = kMetricsContentType, .body = text});
    });
    if (!waits) respond(HttpError(503, "Too many scrapes are in flight."));
    return HttpCancel();
  };
  const auto api = [ports](HttpRequest&& request, HttpRespond&& respond) {
    return ports->json_api->Handle(std::move(request), std::move(respond));
  };
  const auto console = [](const HttpRequest& request, const HttpRespond& respond) {
    respond(ServeConsole(request));
    return HttpCancel();
  };
  // It is the same on every node of a version, so it needs no token.
  const HttpHandler openapi =
      HostGuarded(is_own, [](const HttpRequest& request, const HttpRespond& respond) {
        respond(ServeOpenApi(request));
        return HttpCancel();
      });
  using Kind = HttpRoute::Kind;
  std::vector<HttpRoute> routes = {
      HealthRoute(),
      ReadinessRoute(hosts, [ports] { return WhyNotReady(ports->member, *ports->grpc); }),
      {Kind::kMonitoring, "/metrics", HostGuarded(may_scrape, GuardedHandler(gatekeeper, metrics))},
      {Kind::kPrefix, std::string(kOpenApiPath), openapi},
      {Kind::kPrefix, "/v1" + std::string(kOpenApiPath), openapi},
      {Kind::kPrefix, std::string(kApiPathPrefix), HostGuarded(is_own, api)},
      {Kind::kPrefix, std::string(kLoginPathPrefix),
       HostGuarded(is_own, LoginHandler(gatekeeper))}};
  for (HttpRoute& route : IronRoutes(&ports->member, ports->grpc.get(), is_own))
    routes.push_back(std::move(route));
  routes.push_back({Kind::kPrefix, "/", console});
  return routes;
}

// Several nodes may run on one machine without --listen-http.
absl::StatusOr<int> ListenForHttp(const ServeConfig& config, const std::string& address) {
  absl::StatusOr<int> fd = ListenOn(address);
  if (fd.ok()) return fd;
  const std::string why =
      absl::StrCat(fd.status().message(), ": --listen-http takes another address, or none");
  if (config.listen_http_is_explicit) return absl::Status(fd.status().code(), why);
  LogEvent(Severity::kWarning, "http_port_taken", why + ". Trying a free port");
  return ListenOn("127.0.0.1:0");
}

}  // namespace

auth::HostGuard HostGuardOf(const ServeConfig& config, const std::string& address) {
  if (config.http_hosts.empty() && !IsForLoopback(address)) return auth::HostGuard({"*"});
  std::vector<std::string> names = auth::NamesOfThisMachine();
  names.insert(names.end(), config.http_hosts.begin(), config.http_hosts.end());
  for (const std::string& own : {config.listen_http, config.listen, config.advertise}) {
    if (!own.starts_with('*')) names.push_back(own);
  }
  if (config.serves_sqs() && !config.listen_sqs.starts_with('*'))
    names.push_back(config.listen_sqs);
  if (const std::string& url = config.sqs_public_url; !url.empty()) {
    names.push_back(url.substr(url.rfind('/') + 1));
  }
  for (const InitialNode& member : config.initial_cluster) {
    if (member.node == config.node_id) names.push_back(member.address);
  }
  return auth::HostGuard(names);
}

HttpRoute HealthRoute() {
  return {HttpRoute::Kind::kMonitoring, "/healthz",
          [](const HttpRequest&, const HttpRespond& respond) {
            respond({.body = "ok\n"});
            return HttpCancel();
          }};
}

// Load balancers send any Host, so only the reason is guarded.
HttpRoute ReadinessRoute(const std::shared_ptr<const auth::HostGuard>& hosts,
                         const std::function<std::string()>& why_not) {
  const auto readiness = [hosts, why_not](const HttpRequest& request, const HttpRespond& respond) {
    std::string why = why_not();
    if (!why.empty() && !request.connection->tls && !hosts->IsOwnOrPrivate(request.host)) {
      why = "not ready";
    }
    respond(
        {.status = why.empty() ? 200 : 503, .body = why.empty() ? "ok\n" : Printable(why) + "\n"});
    return HttpCancel();
  };
  return {HttpRoute::Kind::kMonitoring, "/readyz", readiness};
}

void WriteNodeMetrics(const ServedMember& member, const BackupService& backups,
                      const GrpcServer& grpc, MetricsText* text) {
  const Identity& identity = member.data.dir->identity();
  text->Gauge("holdfast_build_info", "Always 1. The labels identify the node.")
      .Value(1, absl::StrCat(MetricLabel("version", kVersion), ",",
                             MetricLabel("cluster_id", identity.cluster.cluster_id), ",",
                             MetricLabel("node_id", absl::StrCat(identity.node.value()))));
  text->Gauge("holdfast_feature_level", "The cluster's feature level.")
      .Value(member.membership->Get()->level.value());
  text->Gauge("holdfast_feature_level_max", "The highest feature level that this node supports.")
      .Value(kNewestLevel.value());
  text->Gauge("process_start_time_seconds", "When the node opened its ports, as Unix time.")
      .Value(static_cast<uint64_t>(grpc.Info().start_time().seconds()));
  text->Gauge("holdfast_ready", "1 if /readyz answers 200.")
      .Value(WhyNotReady(member, grpc).empty() ? 1 : 0);
  text->Gauge("holdfast_connections", "Connections on all ports, and to push receivers.")
      .Value(member.process.connections->CountOpen());
  text->Gauge("holdfast_connections_max", "Limit on connections.")
      .Value(member.process.descriptors.connections_max);
  text->Gauge("holdfast_memory_limit_bytes", "From --memory or the cgroup. 0: no limit.")
      .Value(member.process.memory.total_bytes);
  uint64_t forwarded = 0;
  for (uint32_t shard = 0; shard < identity.cluster.shards; ++shard) {
    forwarded += member.engine->leader_client(ShardId(shard))->forwarded();
  }
  text->Counter("holdfast_forwarded_commands_total", "Commands sent to a leader on another node.")
      .Value(forwarded);
  WriteWarningMetrics(text);
  text->Counter("holdfast_log_lines_dropped_total",
                "Log lines that were dropped because their reader did not keep up.")
      .Value(DroppedLogLines().lines);
  text->Gauge("holdfast_last_backup_timestamp_seconds",
              "When the last complete backup began, as Unix time. 0 if there is none.")
      .Value(backups.LastBackupSeconds());
  member.member_metrics.WriteMetrics(text);
  member.placement_metrics.WriteMetrics(*member.cluster->placement()->table(),
                                        *member.membership->Get(), identity.node,
                                        identity.cluster.shards, text);
  member.process.tls->WriteMetrics(text);
  member.process.auth->WriteMetrics(text);
}

void StartMetrics(const ServeConfig& config, const PortCallbacks& ports, ServedServices* services) {
  services->collector = std::make_unique<MetricsCollector>(MetricsCollector::Options{
      .engine = services->member.engine.get(),
      .requests = services->member.metered.get(),
      .log = services->data.log.get(),
      .queues_listed_max = config.metrics_queues_max,
      .alert_age = LogDuration::Micros(absl::ToInt64Microseconds(config.alert_age)),
      .write_more =
          [services, ports, free_bytes_min = config.disk_free_bytes_min](MetricsText* text) {
            ports.write_metrics(text);
            WriteDiskMetrics(services->member, free_bytes_min, text);
          },
      .members = &services->member.member_metrics,
      .redundancy = &services->member.redundancy_metrics,
      .standbys = &services->member.standby_metrics,
      .before_scrape = [services,
                        ports] { RefreshStandbyMetrics(ports.is_draining, &services->member); },
      .pushers = [services] { return SnapshotsOfPushers(*services); }});
}

absl::Status OpenHttpPort(const ServeConfig& config, ServedPorts* ports) {
  if (config.listen_http.empty()) return absl::OkStatus();
  const absl::StatusOr<int> fd = ListenForHttp(config, ports->data.addresses.http);
  // A port that nobody asked for must not stop the node, even on a machine without loopback.
  if (!fd.ok()) return config.listen_http_is_explicit ? fd.status() : absl::OkStatus();
  const auto hosts = std::make_shared<const auth::HostGuard>(HostGuardOf(config, AddressOf(*fd)));
  ports->json_api = std::make_unique<JsonApi>(ports->grpc->methods(), [ports] {
    return ports->member.membership->Get()->level >= kLevelOfGuards;
  });
  std::vector<EventLoop*> loops(ports->member.engine->loop_count());
  for (size_t i = 0; i < loops.size(); ++i) loops[i] = ports->member.engine->loop(i);
  ports->http = std::make_unique<HttpServer>(
      HttpServer::Options{
          .routes = RoutesOf(ports, hosts),
          // Room for base64 and the names of fields.
          .body_bytes_max = ports->grpc->Info().message_bytes_max() * 3 / 2,
          .connections = ports->process.connections.get(),
          .on_response =
              [ports](int status) { ports->services.collector->CountHttpResponse(status); },
          .tls = ports->process.tls->acceptor(kHttpTls),
          .loops = std::move(loops),
          .buffered_bytes_max = ports->process.memory.http_bytes},
      *fd);
  return absl::OkStatus();
}

void StopHttp(ServedPorts* ports, MonotonicTime deadline) {
  if (ports->http != nullptr) ports->http->Stop(deadline);
  if (ports->sqs != nullptr) ports->sqs->Stop(deadline);
  ports->json_api.reset();
}

void MeasureMembers(const ClusterMonitor::Reports& reports, ServedMember* member) {
  MeasurePlacement(member);
  MemberMetrics::Round round;
  for (const auto& [other, heard] : reports) {
    round[other] = {.answered = heard.status.ok(),
                    .status = heard.report.status(),
                    .clock_offset_micros = heard.clock.micros};
    if (!heard.status.ok()) *round[other].status.mutable_damage() = DamageOf(heard.status);
    if (heard.status.ok()) member->layout.NoteZone(other, heard.report.status().zone());
  }
  member->reporter->Tell([member, round = std::move(round), tokens = TokenComparison(reports),
                          standbys = StandbyRoundOf(reports, *member),
                          asked = MonotonicTime::Now()](const peer::v1::NodeReport& own) mutable {
    const NodeId self(own.node_id());
    round[self] = {.answered = true, .status = own.status()};
    tokens.AddFindings(own, &round[self].status);
    const Membership::View members = member->membership->Get();
    std::erase_if(round, [&](const auto& one) { return members->Find(one.first) == nullptr; });
    for (auto& [id, report] : round) {
      report.shards = ShardsKeptBy(id, *member);
      report.is_standby = members->Find(id)->is_standby;
      report.is_leaving = members->Find(id)->state == MemberState::kLeaving;
    }
    member->member_metrics.Observe(round, MonotonicTime::Now());
    if (!standbys.standbys.empty()) standbys.reports[self] = {own.status(), asked};
    member->standby_metrics.Observe(standbys, MonotonicTime::Now());
  });
}

}  // namespace holdfast
