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
    if (!kind->is_from_server && kind != &kWarnJobRefused) continue;
    text->Value(WarningCount(*kind), MetricLabel("code", kind->code));
  }
}

void WriteNodeMetrics(const ServedNode& node, MetricsText* text) {
  const Identity& identity = node.data->identity();
  text->Gauge("holdfast_build_info", "Always 1. The labels identify the node.")
      .Value(1, absl::StrCat(MetricLabel("version", kVersion), ",",
                             MetricLabel("cluster_id", identity.cluster.cluster_id), ",",
                             MetricLabel("node_id", absl::StrCat(identity.node.value()))));
  text->Gauge("holdfast_feature_level", "The cluster's feature level.")
      .Value(node.membership->Get()->level.value());
  text->Gauge("holdfast_feature_level_max", "The highest feature level that this node supports.")
      .Value(kNewestLevel.value());
  text->Gauge("process_start_time_seconds", "When the node opened its ports, as Unix time.")
      .Value(static_cast<uint64_t>(node.grpc->Info().start_time().seconds()));
  text->Gauge("holdfast_ready", "1 if /readyz answers 200.")
      .Value(WhyNotReady(node).empty() ? 1 : 0);
  text->Gauge("holdfast_connections", "Connections on all ports, and to push receivers.")
      .Value(node.connections->CountOpen());
  text->Gauge("holdfast_connections_max", "Limit on connections.")
      .Value(node.descriptors.connections_max);
  text->Gauge("holdfast_memory_limit_bytes", "From --memory or the cgroup. 0: no limit.")
      .Value(node.memory.total_bytes);
  uint64_t forwarded = 0;
  for (uint32_t shard = 0; shard < identity.cluster.shards; ++shard) {
    forwarded += node.engine->leader_client(ShardId(shard))->forwarded();
  }
  text->Counter("holdfast_forwarded_commands_total", "Commands sent to a leader on another node.")
      .Value(forwarded);
  WriteWarningMetrics(text);
  text->Counter("holdfast_log_lines_dropped_total",
                "Log lines that were dropped because their reader did not keep up.")
      .Value(DroppedLogLines().lines);
  text->Gauge("holdfast_last_backup_timestamp_seconds",
              "When the last complete backup began, as Unix time. 0 if there is none.")
      .Value(node.backups->LastBackupSeconds());
  node.member_metrics.WriteMetrics(text);
  node.placement_metrics.WriteMetrics(*node.cluster->placement()->table(), *node.membership->Get(),
                                      identity.node, identity.cluster.shards, text);
  node.tls->WriteMetrics(text);
  node.auth->WriteMetrics(text);
}

void WriteDiskMetrics(const ServedNode& node, uint64_t free_bytes_min, MetricsText* text) {
  const StateStats state = node.state->Stats();
  text->Gauge("holdfast_log_bytes", "Size of the log's files.").Value(node.log->Usage().file_bytes);
  text->Gauge("holdfast_state_bytes", "Size of the state store's files.").Value(state.disk_bytes);
  text->Counter("holdfast_flushes_total", "Flushes to the state store.").Value(state.flushes);
  text->Gauge("holdfast_compaction_debt_bytes", "Data that waits for compaction.")
      .Value(state.compaction_debt_bytes);
  const std::optional<DiskSpace> disk = DiskSpaceOf(node.data->path());
  if (!disk.has_value()) return;
  text->Gauge("holdfast_disk_size_bytes", "Size of the data directory's file system.")
      .Value(disk->total_bytes);
  text->Gauge("holdfast_disk_free_bytes", "Free space on the data directory's file system.")
      .Value(disk->free_bytes);
  text->Gauge("holdfast_disk_reserve_bytes", "With less free space, the disk is nearly full.")
      .Value(DiskReserve::BytesFor(free_bytes_min, disk->total_bytes) +
             node.disk_watch->OwedBytes());
}

void MeasurePlacement(ServedNode* node) {
  PlacementAgent* const agent = node->cluster->placement();
  const auto facts = agent->facts();
  node->redundancy_metrics.Observe(JudgeRedundancy(
      {*agent->table(), *node->membership->Get(), *facts, node->data->identity().cluster.shards}));
  const bool plans = node->engine->leaders()->NodeOf(ShardId(0)) == node->data->identity().node;
  if (!plans || !agent->table()->is_placed()) return node->placement_metrics.Forget();
  agent->Ask([node](const absl::StatusOr<PlacementAgent::Survey>& survey) {
    if (!survey.ok()) return node->placement_metrics.Forget();
    node->placement_metrics.Observe(survey->AsCase());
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

std::vector<HttpRoute> RoutesOf(ServedNode* node,
                                const std::shared_ptr<const auth::HostGuard>& hosts) {
  auth::Gatekeeper* const gatekeeper = node->auth->gatekeeper();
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
  const auto metrics = [node](const HttpRequest&, const HttpRespond& respond) {
    const bool waits = node->collector->Scrape([respond](const std::string& text) {
      respond({.content_type = kMetricsContentType, .body = text});
    });
    if (!waits) respond(HttpError(503, "Too many scrapes are in flight."));
    return HttpCancel();
  };
  const auto api = [node](HttpRequest&& request, HttpRespond&& respond) {
    return node->json_api->Handle(std::move(request), std::move(respond));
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
      ReadinessRoute(hosts, [node] { return WhyNotReady(*node); }),
      {Kind::kMonitoring, "/metrics", HostGuarded(may_scrape, GuardedHandler(gatekeeper, metrics))},
      {Kind::kPrefix, std::string(kOpenApiPath), openapi},
      {Kind::kPrefix, "/v1" + std::string(kOpenApiPath), openapi},
      {Kind::kPrefix, std::string(kApiPathPrefix), HostGuarded(is_own, api)},
      {Kind::kPrefix, std::string(kLoginPathPrefix),
       HostGuarded(is_own, LoginHandler(gatekeeper))}};
  for (HttpRoute& route : IronRoutes(node, is_own)) routes.push_back(std::move(route));
  routes.push_back({Kind::kPrefix, "/", console});
  return routes;
}

// Several nodes may run on one machine without --listen-http.
absl::StatusOr<int> ListenForHttp(const ServeConfig& config) {
  absl::StatusOr<int> fd = ListenOn(config.listen_http);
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

void StartMetrics(const ServeConfig& config, ServedNode* node) {
  node->collector = std::make_unique<MetricsCollector>(MetricsCollector::Options{
      .engine = node->engine.get(),
      .requests = node->metered.get(),
      .log = node->log.get(),
      .queues_listed_max = config.metrics_queues_max,
      .alert_age = LogDuration::Micros(absl::ToInt64Microseconds(config.alert_age)),
      .write_more =
          [node, free_bytes_min = config.disk_free_bytes_min](MetricsText* text) {
            WriteNodeMetrics(*node, text);
            WriteDiskMetrics(*node, free_bytes_min, text);
          },
      .members = &node->member_metrics,
      .redundancy = &node->redundancy_metrics,
      .standbys = &node->standby_metrics,
      .before_scrape = [node] { RefreshStandbyMetrics(node); },
      .pushers = [node] { return SnapshotsOfPushers(*node); }});
}

absl::Status OpenHttpPort(const ServeConfig& config, ServedNode* node) {
  if (config.listen_http.empty()) return absl::OkStatus();
  const absl::StatusOr<int> fd = ListenForHttp(config);
  // A port that nobody asked for must not stop the node, even on a machine without loopback.
  if (!fd.ok()) return config.listen_http_is_explicit ? fd.status() : absl::OkStatus();
  const auto hosts = std::make_shared<const auth::HostGuard>(HostGuardOf(config, AddressOf(*fd)));
  node->json_api = std::make_unique<JsonApi>(node->grpc->methods());
  std::vector<EventLoop*> loops(node->engine->loop_count());
  for (size_t i = 0; i < loops.size(); ++i) loops[i] = node->engine->loop(i);
  node->http = std::make_unique<HttpServer>(
      HttpServer::Options{
          .routes = RoutesOf(node, hosts),
          // Room for base64 and the names of fields.
          .body_bytes_max = node->grpc->Info().message_bytes_max() * 3 / 2,
          .connections = node->connections.get(),
          .on_response = [node](int status) { node->collector->CountHttpResponse(status); },
          .tls = node->tls->acceptor(kHttpTls),
          .loops = std::move(loops),
          .buffered_bytes_max = node->memory.http_bytes},
      *fd);
  return absl::OkStatus();
}

void StopHttp(ServedNode* node, MonotonicTime deadline) {
  if (node->http != nullptr) node->http->Stop(deadline);
  if (node->sqs != nullptr) node->sqs->Stop(deadline);
  node->json_api.reset();
}

void MeasureMembers(const ClusterMonitor::Reports& reports, ServedNode* node) {
  MeasurePlacement(node);
  MemberMetrics::Round round;
  for (const auto& [other, heard] : reports) {
    round[other] = {.answered = heard.status.ok(),
                    .status = heard.report.status(),
                    .clock_offset_micros = heard.clock.micros};
    if (!heard.status.ok()) *round[other].status.mutable_damage() = DamageOf(heard.status);
    if (heard.status.ok()) node->layout.NoteZone(other, heard.report.status().zone());
  }
  node->reporter->Tell([node, round = std::move(round), standbys = StandbyRoundOf(reports, *node),
                        asked = MonotonicTime::Now()](const peer::v1::NodeReport& own) mutable {
    const NodeId self(own.node_id());
    round[self] = {.answered = true, .status = own.status()};
    const Membership::View members = node->membership->Get();
    std::erase_if(round, [&](const auto& one) { return members->Find(one.first) == nullptr; });
    for (auto& [member, report] : round) {
      report.shards = ShardsKeptBy(member, *node);
      report.is_standby = members->Find(member)->is_standby;
      report.is_leaving = members->Find(member)->state == MemberState::kLeaving;
    }
    node->member_metrics.Observe(round, MonotonicTime::Now());
    if (!standbys.standbys.empty()) standbys.reports[self] = {own.status(), asked};
    node->standby_metrics.Observe(standbys, MonotonicTime::Now());
  });
}

}  // namespace holdfast
