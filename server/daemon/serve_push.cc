#include "server/daemon/serve_push.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/url.h"
#include "server/auth/settings_file.h"
#include "server/cluster/peers/dns_resolver.h"
#include "server/config/address.h"
#include "server/config/push_allow.h"
#include "server/config/push_proxy.h"
#include "server/daemon/drill_mark.h"
#include "server/daemon/serve_safeguards.h"
#include "server/net/http_client/push_trust.h"
#include "server/net/http_client/push_url.h"
#include "server/net/tls/pem.h"
#include "server/net/tls/tls_context.h"
#include "server/services/push/http/http_push_sender.h"
#include "server/services/push/pusher.h"
#include "server/services/push/server_turns.h"

namespace holdfast {
namespace {

constexpr absl::Duration kPushAnswersWithin = absl::Seconds(3);
constexpr absl::Duration kPushReturnsWithin = absl::Seconds(1);
constexpr size_t kProxyCredentialsBytesMax = 4096;

absl::StatusOr<CertificateList> ReadPushRoots(const ServeConfig& config) {
  if (config.push_ca.empty()) return CertificateList();
  const absl::StatusOr<PemFile> file = PemFile::Read(config.push_ca);
  absl::StatusOr<CertificateList> roots =
      file.ok() ? file->Certificates() : absl::StatusOr<CertificateList>(file.status());
  if (roots.ok()) return roots;
  return absl::Status(roots.status().code(), absl::StrCat("--push-ca: ", roots.status().message()));
}

// Errors quote nothing from the file.
absl::StatusOr<std::string> ReadProxyCredentials(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string text, auth::ReadSettingsFile(path, kProxyCredentialsBytesMax));
  std::string line(absl::StripAsciiWhitespace(text));
  if (line.find(':') != std::string::npos && std::ranges::none_of(line, absl::ascii_iscntrl)) {
    return line;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("'", Printable(path), "' must have one line of the form USER:PASSWORD"));
}

void WarnOfVisibleProxyPassword(const ServeConfig& config) {
  const std::string credentials(SplitUrl(config.push_proxy).login);
  if (credentials.empty()) return;
  const auto has_them = [&](const std::string& word) {
    return absl::StrContains(word, credentials);
  };
  if (std::ranges::none_of(config.arguments, has_them)) return;
  spdlog::warn(
      "every user of this machine can read the password in --push-proxy: use "
      "--push-proxy-credentials-file, HOLDFAST_PUSH_PROXY or the configuration file");
}

// Parses the certificate again only after a reload.
PushClientCertificateSource FollowPushCertificate(const NodeTls* tls) {
  if (tls->push_client() == nullptr) return nullptr;
  return [tls, known = std::shared_ptr<const TlsContext>(),
          parsed = std::shared_ptr<const PushClientCertificate>()]() mutable {
    std::shared_ptr<const TlsContext> current = tls->push_client();
    if (current == known) return parsed;
    known = std::move(current);
    // TlsContext has written both texts, so they parse.
    parsed = std::make_shared<PushClientCertificate>(PushClientCertificate{
        .chain = PemFile{.name = "--push-cert", .text = known->chain_pem}.Certificates().value(),
        .key = PemFile{.name = "--push-key", .text = known->key_pem}.Key().value()});
    return parsed;
  };
}

// Empty if the node has no HTTP port that a receiver could reach.
std::string OwnPushBaseUrl(const std::string& grpc_address, const HttpServer* http,
                           const NodeTls& tls) {
  if (http == nullptr) return "";
  std::string address = http->address();
  if (address.starts_with("unix:")) return "";
  if (IsForAnyInterface(address)) {
    const bool is_named = !IsForAnyInterface(grpc_address);
    address.replace(0, address.rfind(':'),
                    is_named ? grpc_address.substr(0, grpc_address.rfind(':')) : "127.0.0.1");
  }
  const TlsMode mode = tls.mode(kHttpTls);
  return (mode == TlsMode::kRequire || mode == TlsMode::kPrefer ? "https://" : "http://") + address;
}

}  // namespace

absl::StatusOr<std::optional<PushProxy>> ProxyOf(const ServeConfig& config) {
  if (config.push_proxy.empty()) return std::optional<PushProxy>();
  absl::StatusOr<PushUrl> url = ParsePushUrl(config.push_proxy);
  if (!url.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--push-proxy: the URL ", url.status().message()));
  }
  PushProxy proxy = {.url = *std::move(url), .sends_names = config.push_proxy_by_name};
  ASSIGN_OR_RETURN(proxy.exempt, ProxyExemptions::Parse(config.push_no_proxy));
  if (!config.push_proxy_credentials_file.empty()) {
    absl::StatusOr<std::string> line = ReadProxyCredentials(config.push_proxy_credentials_file);
    if (!line.ok()) {
      return absl::Status(line.status().code(),
                          absl::StrCat("--push-proxy-credentials-file: ", line.status().message()));
    }
    proxy.url.credentials = *std::move(line);
  }
  return std::optional<PushProxy>(std::move(proxy));
}

absl::Status CheckPushFiles(const ServeConfig& config) {
  RETURN_IF_ERROR(ProxyOf(config).status());
  return ReadPushRoots(config).status();
}

std::string DrillWarning(const ServedData& data) {
  if (data.has_drill_mark) return DrillMarkWarning(*data.dir);
  if (!data.security->stance().is_drill) return "";
  return "this node runs as a drill, so it pushes no jobs. If it replaces the old cluster, start "
         "it with that cluster's settings for tokens and TLS";
}

absl::Status MakePushers(const ServeConfig& config, ServedServices* services) {
  HttpPushSender::Options options = {
      .cluster_id = services->data.dir->identity().cluster.cluster_id,
      .places = services->process.connections.get(),
      // The other half remains for clients.
      .connections_max =
          std::clamp(services->process.descriptors.connections_max / 2, 1u,
                     static_cast<uint32_t>(services->process.memory.push_connections)),
      .make_names = [] { return std::make_unique<DnsResolver>(); }};
  ASSIGN_OR_RETURN(options.allowed, PushAllowList::Parse(config.push_allow));
  ASSIGN_OR_RETURN(options.more_roots, ReadPushRoots(config));
  ASSIGN_OR_RETURN(options.proxy, ProxyOf(config));
  WarnOfVisibleProxyPassword(config);
  options.client_certificate = FollowPushCertificate(services->process.tls.get());
  services->push_sender = std::make_unique<HttpPushSender>(std::move(options));
  const uint32_t shards = services->member.engine->options().shards;
  const auto servers = std::make_shared<SharedServers>();
  const ReportedPaths paths =
      RequiresTokens(*services->data.security) ? ReportedPaths::kNone : ReportedPaths::kWithoutKeys;
  for (uint32_t shard = 0; shard < shards; ++shard) {
    services->pushers.push_back(std::make_unique<Pusher>(
        services->member.engine->shard(ShardId(shard))->works(), services->member.metered.get(),
        services->push_sender.get(), services->process.memory.push_bytes / shards, servers, paths));
  }
  return absl::OkStatus();
}

void StartPushers(const ServeConfig& config, const std::string& grpc_address,
                  const HttpServer* http, ServedServices* services) {
  services->push_sender->SetBaseUrl(config.push_base_url.empty()
                                        ? OwnPushBaseUrl(grpc_address, http, *services->process.tls)
                                        : config.push_base_url);
  if (const std::string drill = DrillWarning(services->data); !drill.empty()) {
    return spdlog::warn("{}", drill);
  }
  for (const std::unique_ptr<Pusher>& pusher : services->pushers) pusher->Start();
}

std::vector<PushSnapshot> SnapshotsOfPushers(const ServedServices& services) {
  std::vector<PushSnapshot> snapshots;
  snapshots.reserve(services.pushers.size());
  const bool is_drill = !DrillWarning(services.data).empty();
  for (const std::unique_ptr<Pusher>& pusher : services.pushers) {
    snapshots.emplace_back(pusher->Snapshot()).is_drill = is_drill;
  }
  return snapshots;
}

void StopPushers(ServedServices* services) {
  // Shared, because a pusher may finish after the wait has ended.
  const auto left = std::make_shared<std::atomic<size_t>>(services->pushers.size());
  const auto drained = std::make_shared<absl::Notification>();
  for (const std::unique_ptr<Pusher>& pusher : services->pushers) {
    pusher->Stop([left, drained] {
      if (--*left == 0) drained->Notify();
    });
  }
  if (!drained->WaitForNotificationWithTimeout(kPushAnswersWithin)) {
    spdlog::warn("some pushes have not ended in time, and will be repeated");
  }
  services->push_sender->Stop();
  drained->WaitForNotificationWithTimeout(kPushReturnsWithin);
}

}  // namespace holdfast
