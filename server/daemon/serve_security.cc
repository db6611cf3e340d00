#include "server/daemon/serve_security.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/model/feature_level.h"
#include "server/auth/auth.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/jwt_callers.h"
#include "server/auth/jwt_rules.h"
#include "server/auth/jwt_verifier.h"
#include "server/auth/openid_discovery.h"
#include "server/auth/settings_file.h"
#include "server/auth/token_files.h"
#include "server/cluster/peers/dns_resolver.h"
#include "server/config/address.h"
#include "server/daemon/key_discovery.h"
#include "server/daemon/serve_push.h"
#include "server/daemon/serve_safeguards.h"
#include "server/net/http_client/document_fetcher.h"

namespace holdfast {
namespace {

absl::StatusOr<auth::AuthOptions> ReadAuthOptions(const ServeConfig& config) {
  auth::AuthOptions settings = {.jwt_keys = config.jwt_keys,
                                .jwt_issuer = config.jwt_issuer,
                                .jwt_audience = config.jwt_audience,
                                .jwt_audience_claim = config.jwt_audience_claim,
                                .jwt_claim = config.jwt_claim,
                                .audit_log = config.audit_log,
                                .beanstalk_identity = config.beanstalk_identity,
                                .tokens_dir = config.tokens_dir,
                                .jwt_keys_refresh = config.jwt_keys_refresh};
  ASSIGN_OR_RETURN(settings.sqs_keys, auth::SqsKeys::Read(config.sqs_key_file));
  if (config.jwt_rules.empty()) return settings;
  if (config.jwt_issuer.empty())
    return absl::InvalidArgumentError("--jwt-rules needs --jwt-issuer");
  ASSIGN_OR_RETURN(auth::JwtRules rules, auth::JwtRules::Read(config.jwt_rules));
  settings.jwt_rules = std::make_shared<auth::JwtRules>(std::move(rules));
  return settings;
}

// Refuses the files with which a node does not start.
absl::Status CheckJwtKeyFile(const auth::AuthOptions& settings) {
  ASSIGN_OR_RETURN(const std::string text,
                   auth::ReadSettingsFile(settings.jwt_keys, auth::JwtCallers::kKeySetBytesMax));
  ASSIGN_OR_RETURN(const auth::JwtVerifier keys, auth::JwtVerifier::Create(settings, text));
  if (keys.usable_keys() > 0 || keys.is_empty_set()) return absl::OkStatus();
  return absl::InvalidArgumentError(keys.WhyNoKeys());
}

absl::StatusOr<DocumentFetcher::Options> KeyFetcherOptions(const ServeConfig& config) {
  DocumentFetcher::Options options = {.url = config.jwt_keys,
                                      .ca_file = config.jwt_keys_ca,
                                      .ca_flag = "--jwt-keys-ca",
                                      .token_file = config.jwt_keys_token_file,
                                      .bytes_max = auth::JwtCallers::kKeySetBytesMax,
                                      .make_names = [] { return std::make_unique<DnsResolver>(); }};
  if (config.jwt_keys_proxy) {
    ASSIGN_OR_RETURN(options.proxy, ProxyOf(config));
  }
  return options;
}

absl::Status CheckKeyFetcher(const ServeConfig& config) {
  ASSIGN_OR_RETURN(DocumentFetcher::Options options, KeyFetcherOptions(config));
  if (config.jwt_keys.empty()) {
    ASSIGN_OR_RETURN(const auto discovery, auth::OpenIdDiscovery::Of(config.jwt_issuer));
    options.url = discovery.document_url();
  }
  return DocumentFetcher::Check(options);
}

const char* ProtocolOfPort(TlsListener listener) {
  switch (listener) {
    case kBeanstalkTls:
      return "beanstalkd";
    case kHttpTls:
      return "HTTP";
    case kSqsTls:
      return "SQS";
    case kGrpcTls:
    case kPeerTls:
      break;
  }
  return "gRPC";
}

}  // namespace

absl::Status OpenTls(const ServeConfig& config, ServedProcess* process) {
  ASSIGN_OR_RETURN(const TlsPlan plan, PlanTls(config));
  ASSIGN_OR_RETURN(process->tls, NodeTls::Open(plan));
  return config.names_others() ? CheckClusterSecurity(config, *process->tls) : absl::OkStatus();
}

absl::Status CheckClusterSecurity(const ServeConfig& config, const NodeTls& tls) {
  if (config.auth == "required" && tls.dialer() == nullptr) {
    return absl::FailedPreconditionError(
        "a cluster with --auth required needs TLS, because nodes authenticate with certificates: "
        "set --tls-dir, with --tls-mode require or prefer");
  }
  return tls.CheckFitForCluster();
}

absl::StatusOr<auth::AuthOptions> ReadAuthFiles(const ServeConfig& config) {
  ASSIGN_OR_RETURN(auth::AuthOptions settings, ReadAuthOptions(config));
  if (config.jwt_keys_token_file.starts_with("eyJ"))
    return absl::InvalidArgumentError("--jwt-keys-token-file takes a path, not the token");
  if (settings.fetches_jwt_keys()) {
    if (const absl::Status status = CheckKeyFetcher(config); !status.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat(settings.discovers_jwt_keys()
                           ? "without --jwt-keys, --jwt-issuer must work for OpenID discovery: "
                           : "cannot fetch --jwt-keys: ",
                       status.message()));
    }
  } else if (!config.jwt_keys_ca.empty() || !config.jwt_keys_token_file.empty()) {
    return absl::InvalidArgumentError(
        "--jwt-keys-ca and --jwt-keys-token-file need a URL in --jwt-keys, or --jwt-issuer alone");
  } else if (!config.jwt_keys.empty()) {
    const absl::Status status = CheckJwtKeyFile(settings);
    if (!status.ok())
      return absl::InvalidArgumentError(
          absl::StrCat("could not use --jwt-keys: ", status.message()));
  }
  RETURN_IF_ERROR(auth::Auth::CheckSettings(settings));
  RETURN_IF_ERROR(auth::TokenFiles(config.tokens_dir).Load());
  return settings;
}

void WarnOfJwtRules(const auth::AuthOptions& settings) {
  if (settings.jwt_rules != nullptr) settings.jwt_rules->LogEditableClaims();
}

absl::Status StartAuth(const ServeConfig& config, ServedMember* member) {
  auth::AuthOptions settings = member->process.auth_settings;
  settings.mode =
      RequiresTokens(*member->data.security) ? auth::Mode::kRequired : auth::Mode::kOptional;
  settings.is_mode_explicit = config.auth_is_explicit;
  auth::Auth::Options options = {.settings = settings,
                                 .data_dir = member->data.dir->path(),
                                 .engine = member->engine->router(),
                                 .client_engine = member->metered.get(),
                                 .has_other_nodes = [member] { return member->has_others(); }};
  options.has_sqs_level = [member] { return member->membership->Get()->level >= kLevelOfLabels; };
  ASSIGN_OR_RETURN(const DocumentFetcher::Options fetching, KeyFetcherOptions(config));
  if (settings.discovers_jwt_keys()) {
    ASSIGN_OR_RETURN(auto rules, auth::OpenIdDiscovery::Of(config.jwt_issuer));
    const auto discovery = std::make_shared<KeyDiscovery>(std::move(rules), fetching);
    options.fetch_keys = [discovery](auth::Auth::KeysFetched done) {
      discovery->Fetch(std::move(done));
    };
  } else if (settings.fetches_jwt_keys()) {
    const auto fetcher = std::make_shared<DocumentFetcher>(fetching);
    options.fetch_keys = [fetcher](auth::Auth::KeysFetched done) {
      fetcher->Fetch([done = std::move(done)](absl::StatusOr<std::string> text) {
        done({.text = std::move(text)});
      });
    };
  }
  ASSIGN_OR_RETURN(member->process.auth, auth::Auth::Create(std::move(options)));
  member->process.auth->Start();
  return absl::OkStatus();
}

bool ServesOtherMachines(const ListeningPorts& ports) {
  return !std::ranges::all_of(ports,
                              [](const auto& each) { return IsForThisMachine(each.second); });
}

std::vector<std::string> PlaintextWarnings(const NodeTls& tls, const ListeningPorts& ports) {
  std::vector<std::string> warnings;
  for (const auto& [listener, address] : ports) {
    if (IsForThisMachine(address) || tls.mode(listener) == TlsMode::kRequire) continue;
    warnings.push_back(absl::StrCat(address, " (", ProtocolOfPort(listener),
                                    ") accepts plaintext from other machines: see docs/tls.md"));
  }
  return warnings;
}

std::vector<std::string> SecurityWarnings(const ServedProcess& process,
                                          const ListeningPorts& ports) {
  std::vector<std::string> warnings = PlaintextWarnings(*process.tls, ports);
  for (std::string& warning : process.tls->Warnings()) warnings.push_back(std::move(warning));
  if (ports.empty()) return warnings;
  for (std::string& warning : process.auth->Warnings()) warnings.push_back(std::move(warning));
  if (!ports.contains(kSqsTls)) return warnings;
  if (std::string warning = process.auth->gatekeeper()->SqsKeyWarning(); !warning.empty()) {
    warnings.push_back(std::move(warning));
  }
  return warnings;
}

}  // namespace holdfast
