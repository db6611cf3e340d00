#include "server/config/recover_config.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <system_error>

#include "base/quantity.h"
#include "base/status_macros.h"
#include "server/config/serve_sources.h"
#include "server/config/unexpected_flag.h"

namespace holdfast {
namespace {

void AddShardRecoveryFlags(CLI::App* app, RecoverConfig* config) {
  CLI::Option* const shard =
      app->add_option_function<uint32_t>(
             "--shard", [config](uint32_t number) { config->shard = number; },
             "Recover only this shard, from this node's copy. The node stays in its cluster")
          ->check(CLI::Range(0u, 4095u));
  CLI::Option* const backup =
      app->add_option("--backup", config->backup,
                      "Take the shard from a backup: a directory, a file, or - for standard input")
          ->type_name("PATH")
          ->check([](const std::string& path) { return path.empty() ? "it is empty" : ""; })
          ->needs(shard);
  // It does not need --backup, because the variable may be set for other commands.
  app->add_option("--backup-key-file", config->backup_key_file,
                  "A file or pipe with the key of an encrypted --backup")
      ->type_name("FILE")
      ->envname("HOLDFAST_BACKUP_KEY_FILE")
      ->check([](const std::string& path) { return path.empty() ? "it is empty" : ""; });
  app->add_flag("--allow-plain", config->allow_plain,
                "Accept a --backup that is not encrypted, although a key was given")
      ->needs(backup);
  app->add_flag("--empty", config->from_nothing, "Give up all that the shard had")
      ->needs(shard)
      ->excludes(backup);
  app->add_option_function<std::string>(
         "--grace", [config](const std::string& text) { config->grace = *ParseDuration(text); },
         "If the whole cluster has just started, how long this node waits at its start for the "
         "shard's other replicas; default: 30s")
      ->type_name("DURATION")
      ->check([](const std::string& text) {
        return std::string(ParseDuration(text).status().message());
      })
      ->needs(shard);
}

void AddRecoveryTlsFlags(CLI::App* app, TlsConfig* tls) {
  app->add_option("--tls-dir", tls->directory,
                  "As for holdfast serve. With TLS, the command needs the node's certificate to "
                  "ask the other nodes")
      ->envname("HOLDFAST_TLS_DIR");
  app->add_option("--tls-cert", tls->shared.cert, "The node's certificate, without --tls-dir")
      ->envname("HOLDFAST_TLS_CERT");
  app->add_option("--tls-key", tls->shared.key, "Its private key")->envname("HOLDFAST_TLS_KEY");
  app->add_option("--tls-client-ca", tls->shared.client_ca, "The CAs that sign the other nodes")
      ->envname("HOLDFAST_TLS_CLIENT_CA");
}

// The settings that only the environment has. It may be set for this one command.
std::vector<std::string> ServeFlagsFromEnvironment(const CLI::App& app) {
  std::vector<std::string> flags;
  for (const ServeSetting& setting : ServeSettings()) {
    const std::string flag = "--" + setting.name;
    // The URL of a proxy may contain a password.
    if (flag == "--node-id" || flag == "--initial-cluster" || flag == "--push-proxy") continue;
    const char* const value = std::getenv(EnvironmentName(setting.name).c_str());
    if (value == nullptr || *value == '\0' || app.get_option_no_throw(flag) != nullptr) continue;
    flags.insert(flags.end(), {flag, value});
  }
  return flags;
}

absl::StatusOr<ServeConfig> ReadAsServeDoes(const std::vector<std::string>& flags) {
  std::vector<const char*> argv(flags.size() + 1, "serve");
  std::ranges::transform(flags, argv.begin() + 1,
                         [](const std::string& flag) { return flag.c_str(); });
  ServeSources sources;
  try {
    sources.ParseFlags(static_cast<int>(argv.size()), argv.data());
  } catch (const CLI::ParseError& error) {
    return absl::InvalidArgumentError(error.what());
  }
  return sources.Read();
}

absl::Status TakeNodeSettings(const CLI::App& app, RecoverConfig* config) {
  const bool has_file = !config->config_file.empty();
  if (std::error_code error; !std::filesystem::is_regular_file(config->config_file, error)) {
    config->config_file.clear();
  }
  std::vector<std::string> flags;
  for (const std::string flag :
       {"--data-dir", "--config", "--tls-dir", "--tls-cert", "--tls-key", "--tls-client-ca"}) {
    if (app.count(flag) == 0) continue;
    const std::string value = app.get_option(flag)->results().back();
    flags.insert(flags.end(), {flag, value});
    if (flag == "--data-dir" || (flag == "--config" && config->config_file.empty())) continue;
    config->shared_flags.insert(config->shared_flags.end(), {flag, value});
  }
  config->serve_flags = ServeFlagsFromEnvironment(app);
  const absl::StatusOr<ServeConfig> node = ReadAsServeDoes(flags);
  // A wrong variable that only `serve` needs must not stop a recovery.
  if (!node.ok() && !has_file) return absl::OkStatus();
  RETURN_IF_ERROR(node.status());
  config->data_dir = node->data_dir;
  config->tls = node->tls;
  if (has_file && node->node_id_is_explicit) config->node_id = node->node_id;
  config->names_other_founders = node->names_other_founders() && !node->rejoin;
  return absl::OkStatus();
}

}  // namespace

ParsedRecover ParseRecover(int argc, const char* const* argv) {
  RecoverConfig config;
  bool unsafe = false;
  bool dry_run = false;
  std::string format = "text";
  CLI::App app(
      "Recovers from the permanent loss of a majority: makes a surviving node the only member of\n"
      "a new cluster, with the jobs that it has. Stop the node first. Jobs that only the lost\n"
      "nodes had are lost. To choose the best survivor, run this with --dry-run on each.\n"
      "With --shard, it recovers one shard of a cluster that has a number of replicas. It\n"
      "refuses a shard that has a leader or a majority, and so does the node when it starts.",
      "holdfast cluster recover");
  app.add_option("--data-dir", config.data_dir, "Where the node keeps its data")
      ->envname("HOLDFAST_DATA_DIR")
      ->capture_default_str();
  app.add_option("--config", config.config_file,
                 "The node's configuration file, for its data directory and certificates")
      ->type_name("FILE")
      ->envname("HOLDFAST_CONFIG");
  CLI::Option* const show = app.add_flag(
      "--dry-run", dry_run,
      "Show the node's copies, their queues and the nodes that have others, and change nothing");
  app.add_flag("--unsafe", unsafe, "Recover, and give up what only the lost nodes had")
      ->excludes(show);
  AddShardRecoveryFlags(&app, &config);
  app.add_flag("--fence", config.fence,
               "For a failover to a standby: each node of the old cluster stops for good once it "
               "reaches this one. Leave it out in a drill")
      ->excludes("--shard");
  app.add_flag("--force", config.force,
               "Recover although other nodes still serve, have newer data, were recovered, or "
               "reject this one, and never as a drill. This can lose jobs, or run them in two "
               "clusters");
  app.add_option("--generation", config.generation,
                 "With --shard, the number of this recovery; default: the next that this node "
                 "knows. Without, it is rarely needed: each above 1 skips another 2^32 ids and "
                 "tokens")
      ->check(CLI::Range(1u, 1000u));
  AddRecoveryTlsFlags(&app, &config.tls);
  app.add_option("--format", format, "text or json")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    const bool is_misuse = RefuseKeyAsArgument(error) || app.exit(error) != 0;
    return {.config = std::nullopt, .exit_code = is_misuse ? 2 : 0};
  }
  if (!unsafe && !dry_run) {
    std::cerr << "acknowledged jobs may be lost: run this with --dry-run on each surviving node, "
                 "then with --unsafe on the one that has the most\n";
    return {.config = std::nullopt, .exit_code = 2};
  }
  if (const absl::Status status = TakeNodeSettings(app, &config); !status.ok()) {
    std::cerr << "holdfast cluster recover: " << status.message() << "\n";
    return {.config = std::nullopt, .exit_code = 2};
  }
  config.action = unsafe ? RecoverConfig::Action::kRecover : RecoverConfig::Action::kShow;
  config.format = format == "json" ? RecoverConfig::Format::kJson : RecoverConfig::Format::kText;
  return {.config = std::move(config), .exit_code = 0};
}

}  // namespace holdfast
