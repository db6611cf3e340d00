// What `holdfast cluster recover` can be told.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CONFIG_RECOVER_CONFIG_H_
#define HOLDFAST_SERVER_CONFIG_RECOVER_CONFIG_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "server/config/tls_config.h"

namespace holdfast {

struct RecoverConfig {
  std::string data_dir = "./holdfast-data";
  enum class Action : uint8_t {
    kShow,     // only says what is there
    kRecover,  // and makes the node the only member
  } action = Action::kShow;

  // Set: only this shard is recovered, and the node stays in its cluster.
  std::optional<uint32_t> shard;
  // The shard continues from the node's replica, unless one of these two is set.
  std::string backup;
  bool from_nothing = false;
  // For `backup`: the file with its key, if any, and whether it may be plain despite that key.
  std::string backup_key_file;
  bool allow_plain = false;
  // For how long the cluster must have run before the starting node gives the shard up.
  absl::Duration grace = absl::Seconds(30);

  // That the shard begins; 0: the next one. For a whole node, the steps by which ids and tokens
  // advance; 0: one.
  uint32_t generation = 0;
  // For a whole node that is a standby: the nodes of the old cluster stop when they reach it.
  bool fence = false;
  bool force = false;  // overrides the objections of server/cluster/recovery/recovery_verdict.h

  // From the node's settings: flags, then the environment, then its configuration file.
  TlsConfig tls;            // to ask the other members
  std::string config_file;  // empty: none, or one that cannot be read again, such as a pipe
  uint64_t node_id = 0;     // 0: no configuration file was read, or no setting names the node
  bool names_other_founders = false;  // so a recovered node would not start with these settings
  // Give these settings, but for the directory and the id, to this command and to `serve`.
  std::vector<std::string> shared_flags;
  std::vector<std::string> serve_flags;  // in addition, for `serve` only

  enum class Format : uint8_t { kText, kJson } format = Format::kText;
};

struct ParsedRecover {
  std::optional<RecoverConfig> config;  // unset: exit with `exit_code`
  int exit_code = 0;
};
// Parses the arguments after `holdfast cluster recover`. Help goes to stdout, errors to stderr.
ParsedRecover ParseRecover(int argc, const char* const* argv);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_RECOVER_CONFIG_H_
