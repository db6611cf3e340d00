#include "server/config/serve_settings.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <type_traits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "server/config/address.h"
#include "server/config/memory_budget.h"
#include "server/config/push_allow.h"
#include "server/config/push_proxy.h"

namespace holdfast {
namespace {

absl::Status Wrong(const std::string& text, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("'", Printable(text), "' ", why));
}

struct Range {
  uint64_t min;
  uint64_t max;
};

template <class T>
ServeSetting NumberSetting(std::string name, T ServeConfig::*field, Range range, std::string help) {
  return {.name = std::move(name),
          .form = "NUMBER",
          .help = std::move(help),
          .read = [field, range](const std::string& text, ServeConfig* config) -> absl::Status {
            ASSIGN_OR_RETURN(const uint64_t number, ParseNumber(text));
            if (number < range.min || number > range.max) {
              return Wrong(text, absl::StrCat("is not in [", range.min, ", ", range.max, "]"));
            }
            config->*field = static_cast<T>(number);
            return absl::OkStatus();
          },
          .write = [field](const ServeConfig& config) { return absl::StrCat(config.*field); }};
}

template <class T>
ServeSetting Size(std::string name, T ServeConfig::*field, Range range, std::string help) {
  return {.name = std::move(name),
          .form = "SIZE",
          .help = std::move(help),
          .read = [field, range](const std::string& text, ServeConfig* config) -> absl::Status {
            ASSIGN_OR_RETURN(const uint64_t bytes, ParseSize(text));
            if (bytes < range.min || bytes > range.max) {
              return Wrong(text, absl::StrCat("is not between ", SizeText(range.min), " and ",
                                              SizeText(range.max)));
            }
            config->*field = static_cast<T>(bytes);
            return absl::OkStatus();
          },
          .write = [field](const ServeConfig& config) { return SizeText(config.*field); }};
}

// A text that `check` accepts.
ServeSetting Text(std::string name, std::string form, std::string ServeConfig::*field,
                  absl::Status (*check)(const std::string&), std::string help) {
  return {.name = std::move(name),
          .form = std::move(form),
          .help = std::move(help),
          .read = [field, check](const std::string& text, ServeConfig* config) -> absl::Status {
            RETURN_IF_ERROR(check(text));
            config->*field = text;
            return absl::OkStatus();
          },
          .write = [field](const ServeConfig& config) { return config.*field; }};
}

ServeSetting Switch(std::string name, bool ServeConfig::*field, std::string help) {
  return {.name = std::move(name),
          .form = "yes|no",
          .help = std::move(help),
          .read = [field](const std::string& text, ServeConfig* config) -> absl::Status {
            const std::string value = absl::AsciiStrToLower(text);
            const bool is_on = value == "yes" || value == "true" || value == "on";
            if (!is_on && value != "no" && value != "false" && value != "off") {
              return Wrong(text, "is neither yes nor no");
            }
            config->*field = is_on;
            return absl::OkStatus();
          },
          .write = [field](const ServeConfig& config) { return config.*field ? "yes" : "no"; },
          .is_switch = true};
}

using TextField = std::function<std::string&(ServeConfig&)>;

// A path or a name. An empty one is refused: an unset shell variable must not turn security off.
ServeSetting FreeText(std::string name, const std::string& form, const TextField& field,
                      std::string help) {
  return {.name = std::move(name),
          .form = form,
          .help = std::move(help),
          .read = [field](const std::string& text, ServeConfig* config) -> absl::Status {
            if (text.empty()) return absl::InvalidArgumentError("the value is empty");
            // The error for a missing file would repeat the key.
            if (text.find("-----BEGIN") != std::string::npos) {
              return absl::InvalidArgumentError("give the path of the file, not its content");
            }
            field(*config) = text;
            return absl::OkStatus();
          },
          .write = [field](ServeConfig config) -> std::string { return field(config); },
          .holds_text = true};
}

// One of the words in `form`, such as "on|off", in any case.
ServeSetting OneWordOf(std::string name, const std::string& form, const TextField& field,
                       std::string help) {
  return {.name = std::move(name),
          .form = form,
          .help = std::move(help),
          .read = [field, form](const std::string& text, ServeConfig* config) -> absl::Status {
            const std::vector<std::string> words = absl::StrSplit(form, '|');
            const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
            if (std::find(words.begin(), words.end(), word) == words.end()) {
              return Wrong(text, "is not one of " + absl::StrJoin(words, ", "));
            }
            field(*config) = word;
            return absl::OkStatus();
          },
          .write = [field](ServeConfig config) -> std::string { return field(config); }};
}

absl::Status CheckDirectory(const std::string& text) {
  return text.empty() ? Wrong(text, "names no directory") : absl::OkStatus();
}

absl::Status CheckListen(const std::string& text) {
  return IsHostAndPort(text, 0) ? absl::OkStatus()
                                : Wrong(text, "is not HOST:PORT, e.g. 127.0.0.1:7400");
}

absl::Status CheckAdvertise(const std::string& text) {
  return IsHostAndPort(text, 1) ? absl::OkStatus()
                                : Wrong(text, "is not HOST:PORT, e.g. 10.0.0.1:7400");
}

absl::Status CheckClientAddress(const std::string& text) {
  RETURN_IF_ERROR(CheckAdvertise(text));
  if (text.find('/') != std::string::npos) {
    return Wrong(text, "is not HOST:PORT, e.g. 10.0.0.1:7400");
  }
  // It travels in a header.
  const bool is_plain = text.size() <= 255 && std::ranges::all_of(text, absl::ascii_isgraph);
  return is_plain && !IsForAnyInterface(text)
             ? absl::OkStatus()
             : Wrong(text, "is no address that a client can dial, e.g. 10.0.0.1:7400");
}

absl::Status CheckZone(const std::string& text) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  return text.size() <= 63 && std::ranges::all_of(text, is_plain)
             ? absl::OkStatus()
             : Wrong(text, "is not a zone: use at most 63 letters, digits, '-', '_' and '.'");
}

absl::Status CheckOptionalListener(const std::string& text) {
  const bool is_socket = text.starts_with("unix:") && text.size() > 5;
  if (is_socket || text == "none" || IsHostAndPort(text, 0)) return absl::OkStatus();
  return Wrong(text, "is neither HOST:PORT nor unix:PATH nor none");
}

absl::Status CheckLogLevel(const std::string& text) {
  const bool is_known = text == "debug" || text == "info" || text == "warning" || text == "error";
  return is_known ? absl::OkStatus() : Wrong(text, "is not debug, info, warning or error");
}

absl::Status ReadLogFormat(const std::string& text, ServeConfig* config) {
  const std::string format = absl::AsciiStrToLower(text);
  if (format != "text" && format != "json") return Wrong(text, "is neither text nor json");
  config->log_format = format;
  return absl::OkStatus();
}

absl::Status ReadJoin(const std::string& text, ServeConfig* config) {
  std::vector<std::string> members;
  for (const std::string& part : std::vector<std::string>(absl::StrSplit(text, ','))) {
    members.emplace_back(absl::StripAsciiWhitespace(part));
    if (!IsHostAndPort(members.back(), 1)) {
      return Wrong(members.back(), "is not HOST:PORT, e.g. 10.0.0.1:7400");
    }
  }
  config->join = std::move(members);
  return absl::OkStatus();
}

absl::Status ReadHttpHosts(const std::string& text, ServeConfig* config) {
  std::vector<std::string> names;
  for (const absl::string_view part :
       absl::StrSplit(text, absl::ByAnyChar(", \t"), absl::SkipEmpty())) {
    std::string name = absl::AsciiStrToLower(part);
    if (IsHostAndPort(name, 0)) name.resize(name.rfind(':'));
    const std::string plain = name.starts_with("*.") ? name.substr(2) : name;
    const bool is_name =
        !plain.empty() && plain.front() != '.' &&
        plain.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") == std::string::npos;
    if (!is_name && name != "*")
      return Wrong(std::string(part), "is not a name such as q1.example.com or *.example.com");
    names.push_back(std::move(name));
  }
  if (names.empty()) return absl::InvalidArgumentError("the value is empty");
  config->http_hosts = std::move(names);
  return absl::OkStatus();
}

std::string SyncText(const ServeConfig& config) {
  if (config.sync_interval == absl::ZeroDuration()) return "always";
  return absl::StrCat("interval:", absl::ToInt64Milliseconds(config.sync_interval));
}

std::vector<ServeSetting> Identity() {
  ServeSetting data_dir = Text("data-dir", "DIR", &ServeConfig::data_dir, CheckDirectory,
                               "Where the node keeps its data");
  data_dir.holds_text = true;
  ServeSetting node_id = NumberSetting("node-id", &ServeConfig::node_id, {1, INT64_MAX},
                                       "The node's number, which is fixed at the first start");
  node_id.read = [read = node_id.read](const std::string& text,
                                       ServeConfig* config) -> absl::Status {
    RETURN_IF_ERROR(read(text, config));
    config->node_id_is_explicit = true;
    return absl::OkStatus();
  };
  return {std::move(data_dir),
          Switch("existing", &ServeConfig::existing,
                 "Refuse to start on an empty data directory. Set this after the first start, so "
                 "that the node notices a missing disk"),
          Switch("rejoin", &ServeConfig::rejoin,
                 "Wait until the cluster admits this node, instead of exiting. A node that was "
                 "removed renames its data directory to DIR.removed, and starts empty"),
          std::move(node_id)};
}

ServeSetting ClientAddressSetting() {
  return Text("advertise-client", "HOST:PORT", &ServeConfig::advertise_client, CheckClientAddress,
              "Address at which clients reach this node's gRPC port. The libraries "
              "then go straight to it for the queues that it leads");
}

ServeSetting ZoneSetting() {
  return Text("zone", "NAME", &ServeConfig::zone, CheckZone,
              "The node's rack or availability zone. With fewer replicas than nodes, "
              "each shard is spread over the zones");
}

std::vector<ServeSetting> Addresses() {
  ServeSetting listen =
      Text("listen", "HOST:PORT", &ServeConfig::listen, CheckListen,
           "Address for gRPC. Port 0 takes a free port. A node of "
           "--initial-cluster uses its address in that list by default, or else --advertise");
  listen.read = [read = listen.read](const std::string& text, ServeConfig* config) -> absl::Status {
    RETURN_IF_ERROR(read(text, config));
    config->listen_is_explicit = true;
    return absl::OkStatus();
  };
  ServeSetting initial_cluster = {
      .name = "initial-cluster",
      .form = "ID=HOST:PORT,...",
      .help =
          "The nodes that found a new cluster. Give each node the same list. If the cluster "
          "exists, "
          "a node with an empty directory joins it through them",
      .read = [](const std::string& text, ServeConfig* config) -> absl::Status {
        ASSIGN_OR_RETURN(config->initial_cluster, ParseInitialCluster(text));
        return absl::OkStatus();
      },
      .write =
          [](const ServeConfig& config) { return InitialClusterText(config.initial_cluster); }};
  ServeSetting join = {
      .name = "join",
      .form = "HOST:PORT,...",
      .help =
          "Members of the running cluster to which this node was added (holdfast cluster add), "
          "separated by commas. Only the first start needs it",
      .read = ReadJoin,
      .write = [](const ServeConfig& config) { return absl::StrJoin(config.join, ","); }};
  ServeSetting beanstalk =
      Text("listen-beanstalk", "ADDRESS", &ServeConfig::listen_beanstalk, CheckOptionalListener,
           "HOST:PORT or unix:PATH for the beanstalkd protocol, or none");
  beanstalk.holds_text = true;
  ServeSetting http =
      Text("listen-http", "ADDRESS", &ServeConfig::listen_http, CheckOptionalListener,
           "HOST:PORT or unix:PATH for metrics, health checks and the JSON API, or none. If the "
           "default is taken, the node uses a free port");
  http.holds_text = true;
  http.read = [read = http.read](const std::string& text, ServeConfig* config) {
    config->listen_http_is_explicit = true;
    return read(text, config);
  };
  ServeSetting http_hosts = {
      .name = "http-hosts",
      .form = "NAME,...",
      .help =
          "Further names that HTTP clients may send as the Host, such as that of a proxy. "
          "*.example.com covers a domain, and * every name",
      .read = ReadHttpHosts,
      .write = [](const ServeConfig& config) { return absl::StrJoin(config.http_hosts, ","); }};
  return {std::move(listen),
          Text("advertise", "HOST:PORT", &ServeConfig::advertise, CheckAdvertise,
               "Address at which the other nodes reach this one. Default: the address on which it "
               "listens. A node of a cluster that listens on all interfaces needs it"),
          ClientAddressSetting(), ZoneSetting(), std::move(initial_cluster), std::move(join),
          std::move(beanstalk), std::move(http), std::move(http_hosts),
          // It has no effect, but the manual of 0.5.0 lists it.
          OneWordOf("grpc-server", "builtin|library", &ServeConfig::grpc_server, "")};
}

ServeSetting ReplicasSetting() {
  ServeSetting replicas = OneWordOf(
      "replicas", "all|3|5", &ServeConfig::replicas,
      "How many nodes keep each shard of a new cluster. holdfast cluster set changes it later");
  replicas.read = [read = replicas.read](const std::string& text,
                                         ServeConfig* config) -> absl::Status {
    RETURN_IF_ERROR(read(text, config));
    config->replicas_is_explicit = true;
    return absl::OkStatus();
  };
  return replicas;
}

std::vector<ServeSetting> Storage() {
  return {NumberSetting(
              "shards", &ServeConfig::shards, {0, 4096},
              "Number of shards, which is fixed at the first start. 0: 16, or the number in the "
              "data directory"),
          ReplicasSetting(),
          {.name = "sync",
           .form = "always|interval:MS",
           .help = "When to acknowledge a change. always: when it is on stable storage. "
                   "interval:MS: earlier, so a crash may lose the last MS milliseconds (1 to "
                   "60000). A cluster requires always",
           .read = [](const std::string& text, ServeConfig* config) -> absl::Status {
             ASSIGN_OR_RETURN(config->sync_interval, ParseSync(text));
             return absl::OkStatus();
           },
           .write = SyncText},
          Switch("test-clock", &ServeConfig::test_clock,
                 "For tests: let the parent process advance the time through standard "
                 "input. Needs an empty data directory, which cannot be used again")};
}

absl::Status ReadMemorySetting(const std::string& text, ServeConfig* config) {
  const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  if (word == "auto") {
    config->memory_bytes.reset();
  } else if (word == "none") {
    config->memory_bytes = 0;
  } else {
    ASSIGN_OR_RETURN(const uint64_t bytes, ParseSize(text));
    if (bytes < kMemoryBytesMin) {
      return Wrong(text, absl::StrCat("is less than ", SizeText(kMemoryBytesMin),
                                      ": give a size such as 512MiB, auto or none"));
    }
    config->memory_bytes = bytes;
  }
  return absl::OkStatus();
}

ServeSetting MemorySetting() {
  return {.name = "memory",
          .form = "SIZE|auto|none",
          .help = "The memory for which to size caches and buffers. auto: the cgroup's limit",
          .read = ReadMemorySetting,
          .write = [](const ServeConfig& config) -> std::string {
            if (!config.memory_bytes.has_value()) return "auto";
            return *config.memory_bytes == 0 ? "none" : SizeText(*config.memory_bytes);
          }};
}

ServeSetting NotingExplicit(bool ServeConfig::*is_explicit, ServeSetting setting) {
  setting.read = [is_explicit, read = setting.read](const std::string& text, ServeConfig* config) {
    config->*is_explicit = true;
    return read(text, config);
  };
  return setting;
}

ServeSetting SizedByMemory(bool ServeConfig::*is_explicit, ServeSetting setting) {
  setting.help += ". --memory may lower the default";
  return NotingExplicit(is_explicit, std::move(setting));
}

std::vector<ServeSetting> Limits() {
  constexpr uint64_t kMiB = 1 << 20;
  constexpr uint64_t kGiB = 1 << 30;
  ServeSetting log_level = Text("log-level", "LEVEL", &ServeConfig::log_level, CheckLogLevel,
                                "How much to log: debug, info, warning or error");
  log_level.read = [read = log_level.read](const std::string& text, ServeConfig* config) {
    return read(absl::AsciiStrToLower(text), config);
  };
  return {
      MemorySetting(),
      Size("max-body-bytes", &ServeConfig::body_bytes_max, {1 << 10, 64 * kMiB},
           "Largest job body"),
      SizedByMemory(
          &ServeConfig::in_flight_bytes_is_explicit,
          Size("max-in-flight-bytes", &ServeConfig::in_flight_bytes_max, {kMiB, 64 * kGiB},
               "Maximum size of all unanswered commands. Beyond it, clients get "
               "RESOURCE_EXHAUSTED")),
      SizedByMemory(
          &ServeConfig::in_flight_commands_is_explicit,
          NumberSetting(
              "max-in-flight-commands", &ServeConfig::in_flight_commands_max, {1, 10'000'000},
              "Maximum number of unanswered commands. Beyond it, clients get RESOURCE_EXHAUSTED")),
      NumberSetting(
          "max-connections", &ServeConfig::connections_max, {0, 10'000'000},
          "Maximum number of client connections on all ports. 0: as many as the limit on open "
          "files and --memory allow"),
      SizedByMemory(&ServeConfig::unflushed_is_explicit,
                    Size("unflushed-bytes", &ServeConfig::unflushed_bytes, {kMiB, 4 * kGiB},
                         "Size of the changes that are kept in memory before a flush to the state "
                         "store. At twice this size, commands wait")),
      Size(
          "min-free-bytes", &ServeConfig::disk_free_bytes_min, {0, 1024 * 1024 * kGiB},
          "Room on the disk that the node reserves. New jobs need a quorum of nodes that have this "
          "much free. 0: 5 % of the disk, but 128 MiB to 1 GiB"),
      SizedByMemory(&ServeConfig::hot_jobs_is_explicit,
                    NumberSetting("max-hot-jobs", &ServeConfig::hot_jobs_max, {1000, 1'000'000'000},
                                  "Number of jobs whose records stay in memory. The others are "
                                  "read when they are needed")),
      Size("snapshot-bytes-per-second", &ServeConfig::snapshot_bytes_per_second,
           {64 << 10, 64 * kGiB},
           "How fast to send the state to a node that is far behind, or that a shard moves to"),
      Size("log-bytes-per-second", &ServeConfig::log_bytes_per_second, {0, 64 * kGiB},
           "Slows the log down to this rate, to imitate a slow disk in benchmarks. 0: no limit"),
      NumberSetting("loops", &ServeConfig::loops, {0, 256},
                    "Number of threads that run shards and serve gRPC and HTTP. 0: half the "
                    "cores, from 1 to 16"),
      NumberSetting("flushers", &ServeConfig::flushers, {0, 8},
                    "Number of threads that write a flush to the state store, up to 8. "
                    "0: one for every four cores, but no more than 4"),
      NumberSetting("compactions", &ServeConfig::compactions, {0, 6},
                    "Number of the state store's compactions that run at the same "
                    "time, up to 6. 0: one for every four cores, but no more than 4"),
      std::move(log_level)};
}

std::vector<ServeSetting> Monitoring() {
  return {
      {.name = "log-format",
       .form = "text|json",
       .help = "The form of the log's lines",
       .read = ReadLogFormat,
       .write = [](const ServeConfig& config) { return config.log_format; }},
      {.name = "alert-age",
       .form = "DURATION",
       .help = "Log a warning when a job has been ready for longer than this. 0: never",
       .read = [](const std::string& text, ServeConfig* config) -> absl::Status {
         ASSIGN_OR_RETURN(config->alert_age, ParseDuration(text));
         return absl::OkStatus();
       },
       .write = [](const ServeConfig& config) { return absl::FormatDuration(config.alert_age); }},
      NumberSetting(
          "max-metrics-queues", &ServeConfig::metrics_queues_max, {0, 10'000},
          "Number of queues that /metrics lists by name. It lists the busiest, and sums the rest"),
      NumberSetting(
          "removed-exit-code", &ServeConfig::removed_exit_code, {0, 125},
          "Exit code when the node or its disk no longer belongs to the cluster. Choose one "
          "after which your service manager does not restart it")};
}

// Adds --tls-NAME to `shared`, and --LISTENER-tls-NAME for each listener to `own`.
void AddTlsSettings(const std::string& name, std::string TlsConfig::Settings::*field,
                    const std::string& help, std::vector<ServeSetting>* shared,
                    std::vector<ServeSetting>* own) {
  const auto make = name == "mode" ? OneWordOf : FreeText;
  const char* const form = name == "mode" ? "off|allow|prefer|require" : "FILE";
  shared->push_back(make(
      "tls-" + name, form,
      [field](ServeConfig& config) -> std::string& { return config.tls.shared.*field; }, help));
  constexpr const char* kUsers[] = {"gRPC clients", "beanstalkd clients", "HTTP", "the other nodes",
                                    "SQS clients"};
  for (const TlsListener listener : kTlsListeners) {
    own->push_back(make(
        absl::StrCat(kTlsListenerNames[listener], "-tls-", name), form,
        [=](ServeConfig& config) -> std::string& { return config.tls.listeners[listener].*field; },
        absl::StrCat("Overrides --tls-", name, " for ", kUsers[listener])));
  }
}

std::vector<ServeSetting> TlsSettings() {
  std::vector<ServeSetting> all = {FreeText(
      "tls-dir", "DIR", [](ServeConfig& config) -> std::string& { return config.tls.directory; },
      "Use TLS with the files that holdfast cert create wrote: node-ID.pem, node-ID.key and "
      "ca.pem")};
  std::vector<ServeSetting> own;
  AddTlsSettings(
      "cert", &TlsFiles::cert,
      "Use TLS with this certificate chain. The node reloads the TLS files when they change", &all,
      &own);
  AddTlsSettings("key", &TlsFiles::key, "The certificate's private key", &all, &own);
  AddTlsSettings("client-ca", &TlsFiles::client_ca,
                 "The CAs that sign the certificates of clients and other nodes", &all, &own);
  AddTlsSettings("mode", &TlsConfig::Settings::mode,
                 "require (default): TLS only. prefer: also accept plaintext. allow: accept both, "
                 "and connect to other nodes in plaintext",
                 &all, &own);
  all.push_back(
      NotingExplicit(&ServeConfig::tls_client_auth_is_explicit,
                     OneWordOf(
                         "tls-client-auth", "optional|required",
                         [](ServeConfig& config) -> std::string& { return config.tls.client_auth; },
                         "Whether TLS clients must present a certificate")));
  all.insert(all.end(), own.begin(), own.end());
  return all;
}

absl::Status ReadJwtKeysRefresh(const std::string& text, ServeConfig* config) {
  ASSIGN_OR_RETURN(const absl::Duration interval, ParseDuration(text));
  if (interval < absl::Seconds(1) || interval > absl::Hours(12)) {
    return Wrong(text, "is not between 1s and 12h");
  }
  config->jwt_keys_refresh = interval;
  return absl::OkStatus();
}

std::vector<ServeSetting> AuthSettings() {
  return {
      NotingExplicit(
          &ServeConfig::auth_is_explicit,
          OneWordOf(
              "auth", "optional|required", &ServeConfig::auth,
              "Whether clients must authenticate. With optional, a client without credentials "
              "may do everything except manage tokens. If unset, a node requires tokens if it has "
              "--tokens-dir or --jwt-issuer, or belongs to a secured cluster. Any other node "
              "needs this setting to serve other machines without client certificates")),
      FreeText("tokens-dir", "DIR", &ServeConfig::tokens_dir,
               "Accept the secret in each file NAME.token, with the permissions in NAME.allow"),
      FreeText("jwt-keys", "FILE|URL", &ServeConfig::jwt_keys,
               "The JWKS with the keys of --jwt-issuer, instead of OpenID discovery"),
      FreeText("jwt-keys-ca", "FILE", &ServeConfig::jwt_keys_ca,
               "The CAs to trust when fetching the JWT keys, instead of the system's"),
      FreeText("jwt-keys-token-file", "FILE", &ServeConfig::jwt_keys_token_file,
               "A file with a bearer token for fetching the JWT keys"),
      Switch("jwt-keys-proxy", &ServeConfig::jwt_keys_proxy,
             "Reach the identity provider through --push-proxy"),
      {.name = "jwt-keys-refresh",
       .form = "DURATION",
       .help = "How often to fetch the JWT keys",
       .read = ReadJwtKeysRefresh,
       .write =
           [](const ServeConfig& config) { return absl::FormatDuration(config.jwt_keys_refresh); }},
      FreeText("jwt-issuer", "TEXT", &ServeConfig::jwt_issuer,
               "Accept JWTs with this iss. OpenID discovery finds their keys"),
      FreeText("jwt-audience", "TEXT", &ServeConfig::jwt_audience, "The aud that a JWT must have"),
      FreeText("jwt-audience-claim", "NAME", &ServeConfig::jwt_audience_claim,
               "If a JWT has no aud, match --jwt-audience with this claim, such as client_id"),
      FreeText("jwt-claim", "NAME", &ServeConfig::jwt_claim,
               "The claim that lists a JWT's permissions"),
      FreeText("jwt-rules", "FILE", &ServeConfig::jwt_rules,
               "Grant permissions to JWTs, with lines of the form CLAIM = VALUE -> PERMISSIONS"),
      FreeText("audit-log", "FILE", &ServeConfig::audit_log,
               "Append the audit log to this file instead of the node's log"),
      FreeText("beanstalk-identity", "NAME", &ServeConfig::beanstalk_identity,
               "Give every beanstalkd client the permissions of the token with this name")};
}

absl::Status ReadPushAllow(const std::string& text, ServeConfig* config) {
  const std::string list =
      absl::StrJoin(absl::StrSplit(text, absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty()), ",");
  if (list.empty()) return absl::InvalidArgumentError("the value is empty");
  RETURN_IF_ERROR(PushAllowList::Parse(list).status());
  config->push_allow = list;
  return absl::OkStatus();
}

absl::Status ReadPushBaseUrl(const std::string& text, ServeConfig* config) {
  std::string url(absl::StripAsciiWhitespace(text));
  while (url.ends_with('/')) url.pop_back();
  const bool is_plain = std::ranges::all_of(url, [](unsigned char c) {
    return absl::ascii_isgraph(c) && c != '?' && c != '#' && c != '@';
  });
  if (!is_plain || !(url.starts_with("http://") || url.starts_with("https://"))) {
    return absl::InvalidArgumentError(
        "the value is not a URL such as https://queue.example.com, without credentials or a query");
  }
  config->push_base_url = std::move(url);
  return absl::OkStatus();
}

std::vector<ServeSetting> PushServeSettings() {
  return {{.name = "push-allow",
           .form = "RANGE[:PORT],...",
           .help = "Loopback, private and other special addresses to which the node may push, such "
                   "as localhost or 10.1.0.0/16:8080. With the word only in the list, public "
                   "addresses must be listed too. none: no address at all",
           .read = ReadPushAllow,
           .write = [](const ServeConfig& config) { return config.push_allow; },
           .is_list = true},
          FreeText("push-ca", "FILE", &ServeConfig::push_ca,
                   "CAs that sign the certificates of push receivers, besides those of the system"),
          FreeText("push-cert", "FILE", &ServeConfig::push_cert,
                   "The certificate chain for push receivers that ask for a client certificate. "
                   "The node reloads it when it changes"),
          FreeText("push-key", "FILE", &ServeConfig::push_key, "The private key of --push-cert"),
          {.name = "push-proxy",
           .form = "URL",
           .help = "Send pushes through this HTTP proxy, such as http://proxy.example.com:3128",
           .read = ReadPushProxy,
           .write = [](const ServeConfig& config) { return config.push_proxy; },
           .holds_text = true},
          FreeText("push-proxy-credentials-file", "FILE", &ServeConfig::push_proxy_credentials_file,
                   "A file with USER:PASSWORD for --push-proxy"),
          {.name = "push-no-proxy",
           .form = "HOST[:PORT],...",
           .help = "Hosts that the node reaches without --push-proxy: names with their subdomains, "
                   "addresses and ranges",
           .read = ReadPushNoProxy,
           .write = [](const ServeConfig& config) { return config.push_no_proxy; },
           .is_list = true},
          Switch("push-proxy-by-name", &ServeConfig::push_proxy_by_name,
                 "Give the proxy a receiver's name instead of the address that the node has "
                 "checked. The proxy must then block private addresses itself"),
          {.name = "push-base-url",
           .form = "URL",
           .help = "Where receivers of IronMQ's push queues send their acknowledgements. Default: "
                   "this node's HTTP port. Behind a load balancer, set it to that URL",
           .read = ReadPushBaseUrl,
           .write = [](const ServeConfig& config) { return config.push_base_url; }}};
}

// Terraform and KEDA need a queue's URL to have exactly two path segments, so it has no path.
absl::Status ReadSqsPublicUrl(const std::string& text, ServeConfig* config) {
  std::string url = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  while (url.ends_with('/')) url.pop_back();
  if (!(url.starts_with("http://") || url.starts_with("https://")) ||
      url.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_:[]", url.find('/') + 2) !=
          std::string::npos) {
    return absl::InvalidArgumentError(
        "the value is not a URL such as https://sqs.example.com, without credentials or a path");
  }
  config->sqs_public_url = std::move(url);
  return absl::OkStatus();
}

absl::Status CheckSqsRegion(const std::string& text) {
  return !text.empty() && CheckZone(text).ok() ? absl::OkStatus()
                                               : Wrong(text, "is not a region such as us-east-1");
}

absl::Status CheckSqsAccount(const std::string& text) {
  return text.size() == 12 && std::ranges::all_of(text, absl::ascii_isdigit)
             ? absl::OkStatus()
             : Wrong(text, "is not an account id of 12 digits");
}

absl::Status ReadSqsMaxDelay(const std::string& text, ServeConfig* config) {
  ASSIGN_OR_RETURN(const absl::Duration delay, ParseDuration(text));
  if (delay < absl::Minutes(15) || delay > absl::Hours(3650 * 24) ||
      delay != absl::Trunc(delay, absl::Seconds(1))) {
    return Wrong(text, "is not a whole number of seconds between 15m and 3650d");
  }
  config->sqs_delay_max = delay;
  return absl::OkStatus();
}

std::vector<ServeSetting> SqsServeSettings() {
  ServeSetting listen =
      Text("listen-sqs", "ADDRESS", &ServeConfig::listen_sqs, CheckOptionalListener,
           "HOST:PORT or unix:PATH for the API of Amazon SQS, or none");
  listen.holds_text = true;
  return {
      std::move(listen),
      FreeText("sqs-key-file", "FILE[,OLD]", &ServeConfig::sqs_key_file,
               "The key from which the secrets of SQS clients are derived: the output of "
               "openssl rand -hex 32. Give every node the same one"),
      {.name = "sqs-public-url",
       .form = "URL",
       .help = "The scheme and host in the URLs of queues. Default: those of each request",
       .read = ReadSqsPublicUrl,
       .write = [](const ServeConfig& config) { return config.sqs_public_url; }},
      Text("sqs-region", "NAME", &ServeConfig::sqs_region, CheckSqsRegion,
           "The region in the ARNs of queues"),
      Text("sqs-account", "DIGITS", &ServeConfig::sqs_account, CheckSqsAccount,
           "The account in the URLs and ARNs of queues"),
      {.name = "sqs-max-delay",
       .form = "DURATION",
       .help = "The longest DelaySeconds that SQS clients may ask for, up to 3650d. Above 15m, "
               "a delay must end before the queue's retention does",
       .read = ReadSqsMaxDelay,
       .write =
           [](const ServeConfig& config) { return absl::FormatDuration(config.sqs_delay_max); }},
      Switch("sqs-unenforced-attributes", &ServeConfig::sqs_unenforced_attributes,
             "Store and return Policy, KmsMasterKeyId and SqsManagedSseEnabled, for "
             "tools such as Terraform. They have no effect: no policy is enforced, "
             "and nothing is encrypted")};
}

}  // namespace

const std::vector<ServeSetting>& ServeSettings() {
  static const std::vector<ServeSetting>& settings = *[] {
    auto* const all = new std::vector<ServeSetting>;
    for (auto& group : {Identity(), Addresses(), Storage(), Limits(), Monitoring(), TlsSettings(),
                        AuthSettings(), PushServeSettings(), SqsServeSettings()}) {
      all->insert(all->end(), group.begin(), group.end());
    }
    return all;
  }();
  return settings;
}

const ServeSetting* FindServeSetting(const std::string& name) {
  const auto& all = ServeSettings();
  const auto found = std::find_if(
      all.begin(), all.end(), [&name](const ServeSetting& known) { return known.name == name; });
  return found == all.end() ? nullptr : &*found;
}

}  // namespace holdfast
