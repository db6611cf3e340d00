// What `holdfast cluster recover` can be told.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CONFIG_RECOVER_CONFIG_H_
#define HOLDFAST_SERVER_CONFIG_RECOVER_CONFIG_H_

#include <cstdint>
#include <optional>
#include <string>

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
  TlsConfig tls;  // of the node, to ask the other members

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
