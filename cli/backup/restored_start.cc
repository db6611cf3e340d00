#include "cli/backup/restored_start.h"

#include <filesystem>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/model/feature_level.h"
#include "server/config/safeguards.h"
#include "server/config/serve_config.h"

namespace holdfast {
namespace {

std::string PathFromAnywhere(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.string();
}

absl::Status CheckRestoredSettings(const std::vector<std::string>& words,
                                   const NodeRestoreOptions& options, Safeguards needed) {
  ServeConfig typed;
  typed.arguments = words;
  ASSIGN_OR_RETURN(const ServeConfig config, ReadServeAgain(typed));
  if (options.founders.empty() && config.names_other_founders() && !config.rejoin) {
    return absl::InvalidArgumentError(
        "the restored node begins alone, so remove initial-cluster from its settings, and set "
        "listen. Or restore on each of those nodes with --initial-cluster");
  }
  return StanceOf(config, needed, DataOrigin::kOwn).status();
}

// A service would start the node with the file's id.
absl::Status CheckRestoredNodeId(const std::string& config_file, NodeId node) {
  ServeConfig typed;
  typed.arguments = {"serve", "--config", config_file};
  const absl::StatusOr<ServeConfig> config = ReadServeAgain(typed);
  if (!config.ok() || !config->node_id_is_explicit || config->node_id == node.value()) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat("these are the settings of node ", config->node_id,
                                                 ", so set --node-id ", config->node_id));
}

}  // namespace

absl::StatusOr<std::vector<std::string>> RestoredStart(const NodeRestoreOptions& options,
                                                       const FounderFlags& founders,
                                                       const std::string& config_file,
                                                       const backup::v1::Header& header) {
  std::vector<std::string> words = {"serve", "--data-dir", PathFromAnywhere(options.data_dir),
                                    "--node-id", absl::StrCat(options.node.value())};
  if (!options.founders.empty()) {
    words.insert(words.end(), {"--initial-cluster", founders.initial_cluster});
    const std::string& zone = options.founders.at(options.node).zone;
    if (!zone.empty()) words.insert(words.end(), {"--zone", zone});
  }
  if (config_file.empty()) {
    const bool is_known = FeatureLevel(header.feature_level()) >= kLevelOfSafeguards;
    return is_known && header.safeguards() == 0 ? words : std::vector<std::string>();
  }
  words.insert(words.end(), {"--config", PathFromAnywhere(config_file)});
  absl::Status status = CheckRestoredNodeId(config_file, options.node);
  status.Update(CheckRestoredSettings(words, options, header.safeguards()));
  if (status.ok()) return words;
  return absl::InvalidArgumentError(absl::StrCat("--config: ", status.message()));
}

}  // namespace holdfast
