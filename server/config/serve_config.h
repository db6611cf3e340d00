// What `holdfast serve` can be told: by flag, by environment variable, or in a configuration file,
// in that order of precedence.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CONFIG_SERVE_CONFIG_H_
#define HOLDFAST_SERVER_CONFIG_SERVE_CONFIG_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/config/tls_config.h"

namespace holdfast {

// A node of a cluster that is to be made.
struct InitialNode {
  uint64_t node = 0;    // [1, 2^63)
  std::string address;  // HOST:PORT
  bool operator==(const InitialNode&) const = default;
};

struct ServeConfig {
  std::string data_dir = "./holdfast-data";
  bool existing = false;                     // never begin on an empty data directory
  bool test_clock = false;                   // the parent process may advance the time
  bool rejoin = false;                       // wait to be admitted, also after a removal
  uint64_t node_id = 1;                      // [1, 2^63)
  bool node_id_is_explicit = false;          // or is the default
  std::string listen = "127.0.0.1:7400";     // port 0: any free one
  bool listen_is_explicit = false;           // or is the default
  std::string advertise;                     // HOST:PORT for the other nodes; "": as listened on
  std::string advertise_client;              // HOST:PORT for clients' direct calls; "": no hints
  std::string zone;                          // "": none
  std::string replicas = "all";              // of a new cluster: all, 3 or 5
  bool replicas_is_explicit = false;         // or is the default
  std::vector<InitialNode> initial_cluster;  // the founders, ascending; or empty
  std::vector<std::string> join;             // HOST:PORT of members; or empty
  // HOST:PORT, unix:PATH; empty: not served
  std::string listen_beanstalk = "127.0.0.1:11300";
  std::string listen_http = "127.0.0.1:7480";  // in the same forms
  bool listen_http_is_explicit = false;        // or is the default
  std::vector<std::string> http_hosts;         // NAME, *.DOMAIN or *
  uint32_t shards = 0;                         // 0: 16, or what the data directory has
  absl::Duration sync_interval;                // zero: always
  uint32_t body_bytes_max = 1 << 20;           // [1 KiB, 64 MiB]
  uint64_t in_flight_bytes_max = 128 << 20;    // [1 MiB, 64 GiB]
  uint64_t in_flight_commands_max = 100'000;
  uint32_t connections_max = 0;         // over all listeners; 0: derived from the descriptor limit
  uint64_t unflushed_bytes = 12 << 20;  // [1 MiB, 4 GiB]; a flush begins at this
  uint64_t disk_free_bytes_min = 0;     // 0: derived from the disk's size
  uint64_t hot_jobs_max = 400'000;
  uint64_t snapshot_bytes_per_second = 64 << 20;  // [64 KiB, 64 GiB]
  uint64_t log_bytes_per_second = 0;              // 0: no limit
  uint32_t loops = 0;                             // 0: half the cores, 1 to 16
  uint32_t flushers = 0;                          // 0: a quarter of the cores, 1 to 4
  uint32_t compactions = 0;                       // the same
  std::string log_level = "info";                 // debug, info, warning, error
  std::string log_format = "text";                // text, json
  absl::Duration alert_age;                       // zero: no warnings of late queues
  uint32_t metrics_queues_max = 200;              // listed by name; [0, 10000]
  uint32_t removed_exit_code = 1;                 // [0, 125]
  std::string grpc_server = "builtin";            // "library" only causes a warning
  // Unset: the cgroup's limit. 0: none. It lowers the limits that are not explicit.
  std::optional<uint64_t> memory_bytes;
  bool in_flight_bytes_is_explicit = false;
  bool in_flight_commands_is_explicit = false;
  bool unflushed_is_explicit = false;
  bool hot_jobs_is_explicit = false;
  TlsConfig tls;
  bool tls_client_auth_is_explicit = false;
  bool auth_is_explicit = false;  // or safeguards.h decides
  // server/auth/auth_options.h explains these.
  std::string auth = "optional";  // optional, required
  std::string jwt_keys;
  std::string jwt_issuer;
  std::string jwt_audience = "holdfast";
  std::string jwt_audience_claim;
  std::string jwt_claim = "holdfast";
  std::string jwt_rules;
  std::string jwt_keys_ca;
  std::string jwt_keys_token_file;
  bool jwt_keys_proxy = false;  // fetch them through push_proxy
  absl::Duration jwt_keys_refresh = absl::Minutes(5);
  std::string tokens_dir;
  std::string audit_log;
  std::string beanstalk_identity;
  std::string push_allow;     // as push_allow.h describes it
  std::string push_ca;        // a file; empty: none
  std::string push_base_url;  // without a slash at its end; empty: that of the HTTP port
  std::string push_proxy;     // a URL, which may have a password; empty: none
  std::string push_proxy_credentials_file;
  std::string push_no_proxy;  // as push_proxy.h describes it
  bool push_proxy_by_name = false;
  std::string push_cert;  // a file; empty: none
  std::string push_key;

  std::string listen_sqs = "none";  // or HOST:PORT, unix:PATH
  std::string sqs_key_file;         // one path, or two with a comma; empty: none
  std::string sqs_public_url;       // SCHEME://HOST[:PORT]; empty: as each request says
  std::string sqs_region = "us-east-1";
  std::string sqs_account = "000000000000";
  absl::Duration sqs_delay_max = absl::Minutes(15);
  bool sqs_unenforced_attributes = false;

  // Where these settings came from, for ReadServeAgain.
  std::vector<std::string> arguments;
  std::string config_file;  // empty: none

  bool serves_sqs() const { return listen_sqs != "none"; }
  // Whether the settings name other nodes. The data directory may know more.
  bool names_others() const { return !join.empty() || names_other_founders(); }
  bool names_other_founders() const { return initial_cluster.size() > (founder() ? 1u : 0u); }
  // This node's entry in `initial_cluster`, or nullptr.
  const InitialNode* founder() const {
    for (const InitialNode& node : initial_cluster) {
      if (node.node == node_id) return &node;
    }
    return nullptr;
  }
};

struct ParsedServe {
  std::optional<ServeConfig> config;  // unset: nothing to serve, exit with `exit_code`
  int exit_code = 0;
};
// Parses the arguments after `holdfast serve`. Help goes to stdout, errors, which say what was
// wrong with which value, to stderr. `--check` also calls `check_files`.
ParsedServe ParseServe(int argc, const char* const* argv,
                       absl::Status (*check_files)(const ServeConfig&) = nullptr);

// False without a configuration file, and for a pipe, which has nothing more to give.
bool CanReadServeAgain(const ServeConfig& config);
// The settings that a restart would have now, with the configuration file as it is now.
// Errors: the file cannot be read, or is wrong. The message may quote it.
absl::StatusOr<ServeConfig> ReadServeAgain(const ServeConfig& config);

// "always", or "interval:MS" with MS in [1, 60000]; INVALID_ARGUMENT otherwise.
absl::StatusOr<absl::Duration> ParseSync(const std::string& text);

// "1=HOST:PORT,2=HOST:PORT", at most 64, in any order; returned ascending. INVALID_ARGUMENT, saying
// what is wrong with which part, for anything else, a repeated id or address, and port 0.
absl::StatusOr<std::vector<InitialNode>> ParseInitialCluster(const std::string& text);
// The form that ParseInitialCluster takes.
std::string InitialClusterText(const std::vector<InitialNode>& nodes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_SERVE_CONFIG_H_
