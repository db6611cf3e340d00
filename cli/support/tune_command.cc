// `holdfast cluster tune`.

#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "cli/flags/values.h"
#include "cli/support/support_commands.h"
#include "proto/holdfast/manage/v1/support.pb.h"
#include "server/config/serve_config.h"
#include "server/config/serve_settings.h"

namespace holdfast {
namespace {

using TuneRequest = manage::v1::UpdateRuntimeSettingsRequest;
using TuneResponse = manage::v1::RuntimeSettingsResponse;

nlohmann::json TunedValuesJson(const manage::v1::RuntimeSettings& values) {
  return {{"log_level", values.log_level()},
          {"snapshot_bytes_per_second", values.snapshot_bytes_per_second()}};
}

std::string TunedCell(const std::string& current, const std::string& configured) {
  return Printable(current == configured ? current : current + " (configured: " + configured + ")");
}

void PrintTunedNodes(CliContext* context, const TuneResponse& response) {
  nlohmann::json list = nlohmann::json::array();
  std::vector<TableRow> rows = {{"NODE", "LOG LEVEL", "SNAPSHOT BYTES PER SECOND"}};
  bool differs = false;
  for (const manage::v1::NodeRuntimeSettings& node : response.nodes()) {
    list.push_back({{"node_id", node.node_id()}, {"error", node.error()}});
    if (!node.error().empty()) {
      std::fprintf(stderr, "holdfast: node %s: %s\n", absl::StrCat(node.node_id()).c_str(),
                   Printable(node.error()).c_str());
      context->SetExit(kExitRefused);
      rows.push_back({absl::StrCat(node.node_id()), "-", "-"});
      continue;
    }
    list.back()["current"] = TunedValuesJson(node.current());
    list.back()["configured"] = TunedValuesJson(node.configured());
    differs |= list.back()["current"] != list.back()["configured"];
    rows.push_back({absl::StrCat(node.node_id()),
                    TunedCell(node.current().log_level(), node.configured().log_level()),
                    TunedCell(SizeText(node.current().snapshot_bytes_per_second()),
                              SizeText(node.configured().snapshot_bytes_per_second()))});
  }
  if (context->json()) return context->PrintJson(list);
  std::printf("%s%s", TableText(rows).c_str(),
              differs ? "A node that restarts returns to its configured values.\n" : "");
}

void RunTuneCommand(CliContext* context, const TuneRequest& change) {
  const std::string service = "/holdfast.manage.v1.Support/";
  manage::v1::GetRuntimeSettingsRequest read;
  read.set_node_id(change.node_id());
  const absl::StatusOr<TuneResponse> response =
      change.has_settings() || change.restore_configured()
          ? context->client().Call<TuneResponse>(service + "UpdateRuntimeSettings", change)
          : context->client().Call<TuneResponse>(service + "GetRuntimeSettings", read);
  if (response.ok()) return PrintTunedNodes(context, *response);
  context->Fail(response.status());
}

// Takes the values that the flag of `holdfast serve` takes.
template <class Use>
void AddTunedFlag(CLI::App* command, const char* name, const Use& use) {
  const ServeSetting* const setting = FindServeSetting(name);
  command
      ->add_option_function<std::string>(
          "--" + setting->name,
          [setting, use](const std::string& text) {
            ServeConfig config;
            if (setting->read(text, &config).ok()) use(config);
          },
          setting->help)
      ->type_name(setting->form)
      ->check([setting](const std::string& text) {
        ServeConfig unused;
        return std::string(setting->read(text, &unused).message());
      });
}

}  // namespace

void AddTuneCommand(CLI::App* app, CliContext* context) {
  const auto change = std::make_shared<TuneRequest>();
  CLI::App* const command = app->get_subcommand("cluster")->add_subcommand(
      "tune", "Shows or changes the log level and the rate of moves, until a node restarts");
  command
      ->add_option_function<uint64_t>(
          "--node", [change](uint64_t node) { change->set_node_id(node); },
          "Only this node. Default: all")
      ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}));
  AddTunedFlag(command, "log-level", [change](const ServeConfig& config) {
    change->mutable_settings()->set_log_level(config.log_level);
  });
  AddTunedFlag(command, "snapshot-bytes-per-second", [change](const ServeConfig& config) {
    change->mutable_settings()->set_snapshot_bytes_per_second(config.snapshot_bytes_per_second);
  });
  command->add_flag_callback(
      "--reset", [change] { change->set_restore_configured(true); },
      "Return to the values of each node's configuration");
  command->callback([context, change] { RunTuneCommand(context, *change); });
}

}  // namespace holdfast
