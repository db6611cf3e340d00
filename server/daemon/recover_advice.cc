#include "server/daemon/recover_advice.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "queue/model/feature_level.h"
#include "server/cluster/data_dir/security_record.h"
#include "server/config/safeguards.h"
#include "server/daemon/recover_whole.h"

namespace holdfast {

std::string RecoverAdvice::Refusal(const RecoveryVerdict& verdict,
                                   const MembersView& members) const {
  const RecoveryObjection& refusal = *verdict.refusal();
  std::string text = refusal.fact;
  if (refusal.kind != RecoveryObjection::Kind::kShardLives) {
    for (const RecoveryObjection& other : verdict.objections) {
      if (&other != &refusal) absl::StrAppend(&text, ". Also, ", other.fact);
    }
    text += ". Only --force overrides this";
  }
  return absl::StrCat(text, ". ", BetterStep(refusal, members));
}

std::string RecoverAdvice::BetterStep(const RecoveryObjection& refusal,
                                      const MembersView& members) const {
  using Kind = RecoveryObjection::Kind;
  const ClusterMember* const other = members.Find(refusal.node);
  const std::string where = other == nullptr ? "" : " at " + other->address;
  switch (refusal.kind) {
    case Kind::kShardLives:
      return "Start this node as before, and check which shards have stopped: holdfast cluster "
             "placement --shards";
    case Kind::kRecovered:
      return absl::StrCat("Use that cluster", where,
                          ". Keep this data directory, which may have jobs that it lacks, and add "
                          "this node to it with a new one: holdfast cluster add --help");
    case Kind::kFenced:
      return "If that cluster is lost too, add --generation 2. Otherwise, add this node to it with "
             "an empty data directory: holdfast cluster add --help";
    case Kind::kOriginalRuns:
      return "Stop the node, and use its own directory. For a drill on this copy, run: " +
             Recover({"--unsafe"});
    case Kind::kHandshake:
      return "Repeat the command with the TLS settings of this node, from --config or --tls-dir, "
             "and check that its certificate is valid";
    case Kind::kNewerData:
      return absl::StrCat(
          "Stop node ", refusal.node.value(), where, ", and recover that one instead",
          config_.fence && other != nullptr && !other->is_standby ? ", without --fence" : "",
          ". First inspect it there, with its own paths: ",
          config_.shard.has_value()
              ? Recover({"--dry-run", "--shard", absl::StrCat(*config_.shard)})
              : Recover({"--dry-run"}));
    case Kind::kMajority:
      break;
  }
  if (node_.identity().recovery.has_value()) {
    return "This recovery has begun, so the node can return only with an empty data directory: "
           "holdfast cluster replace --help";
  }
  if (IsStandbyNode(node_)) {
    return "Start this standby again. A switch-over loses nothing: holdfast cluster switchover "
           "--help";
  }
  if (node_.RowOf(ShardId(0)).voters.empty()) return "Start this node as before";
  return "Start this node as before, or add --shard with the number of a stopped shard: holdfast "
         "cluster placement --shards";
}

std::string RecoverAdvice::Recover(std::vector<std::string> flags) const {
  flags.insert(flags.end(), {"--data-dir", config_.data_dir});
  flags.insert(flags.end(), config_.shared_flags.begin(), config_.shared_flags.end());
  return "holdfast cluster recover " + ShellCommand(flags);
}

std::string RecoverAdvice::Serve(const std::vector<std::string>& flags) const {
  std::vector<std::string> words = as_owner_;
  words.insert(words.end(), {"holdfast", "serve", "--data-dir", config_.data_dir, "--node-id",
                             absl::StrCat(node_.identity().node.value())});
  for (const auto* part : {&config_.shared_flags, &config_.serve_flags, &flags}) {
    words.insert(words.end(), part->begin(), part->end());
  }
  if (!config_.config_file.empty()) return ShellCommand(words);
  // Without the file, only the record shows how the node was secured.
  const absl::StatusOr<SecurityRecord> record = ReadSecurityRecord(config_.data_dir);
  if (!record.ok() || node_.members.level < kLevelOfSafeguards) return "";
  const bool has_certificate = std::ranges::any_of(
      words, [](const std::string& word) { return word == "--tls-dir" || word == "--tls-cert"; });
  if ((record->needed() & kTlsGuards) != 0 && !has_certificate) return "";
  if ((record->needed() & kTokensGuard) != 0) words.insert(words.end(), {"--auth", "required"});
  if ((record->needed() & kClientCertificatesGuard) != 0) {
    words.insert(words.end(), {"--tls-client-auth", "required"});
  }
  return ShellCommand(words);
}

RecoverAdvice::Start RecoverAdvice::ToServe() const {
  const std::string command = Serve({});
  if (command.empty()) {
    return {"Start it with all its usual settings, but without --initial-cluster.\n", ""};
  }
  return {
      absl::StrCat(
          config_.names_other_founders ? "Remove initial-cluster from the node's settings.\n" : "",
          "Start it: ", command, "\n",
          config_.config_file.empty()
              ? "If it has other settings or a service, use those, but without --initial-cluster.\n"
              : "If it runs as a service, start that instead.\n"),
      command};
}

RecoverAdvice::Start RecoverAdvice::ToDrill() const {
  // The node's own settings could give a drill production's addresses, or its audit log.
  RecoverConfig drill;
  drill.data_dir = config_.data_dir;
  const TlsConfig& tls = config_.tls;
  for (const auto& [flag, path] :
       {std::pair("--tls-dir", tls.directory), std::pair("--tls-cert", tls.shared.cert),
        std::pair("--tls-key", tls.shared.key),
        std::pair("--tls-client-ca", tls.shared.client_ca)}) {
    if (!path.empty()) drill.shared_flags.insert(drill.shared_flags.end(), {flag, path});
  }
  const std::vector<std::string> flags = {"--listen", "127.0.0.1:7499", "--listen-beanstalk",
                                          "none",     "--push-allow",   "none"};
  const std::string command = RecoverAdvice(&drill, &node_, as_owner_).Serve(flags);
  return {
      absl::StrCat(
          "Unless this is a drill, use the node's usual settings, but without --initial-cluster.\n",
          command.empty() ? "For a drill, start it with " + ShellCommand(flags)
                          : "Start it for a drill: " + command,
          "\n"),
      command};
}

}  // namespace holdfast
