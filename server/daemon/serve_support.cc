#include "server/daemon/serve_support.h"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/logging.h"
#include "server/services/support/recent_log.h"
#include "server/services/support/runtime_settings.h"
#include "server/services/support/support.h"

namespace holdfast {
namespace {

// Never freed: libraries may log until the process ends.
RecentLog* RecentLogOfProcess() {
  static auto* const log = new RecentLog();
  return log;
}

}  // namespace

void KeepRecentLog() {
  ObserveLog([log = RecentLogOfProcess()](const LoggedLine& record) { log->Add(record); });
}

void StartSupport(const PortCallbacks& ports, ServedServices* services) {
  const Identity& identity = services->data.dir->identity();
  services->support = std::make_shared<Support>(
      Support::Parts{.cluster_id = identity.cluster.cluster_id,
                     .self = identity.node,
                     .membership = services->member.membership.get(),
                     .names = services->process.names.get(),
                     .settings = services->process.settings.get(),
                     .log = RecentLogOfProcess(),
                     .methods = ports.methods,
                     .loop = services->member.engine->first_loop(),
                     .scrape = [services](MetricsCollector::Done done) {
                       return services->collector->Scrape(std::move(done));
                     }});
}

bool ReloadSettings(const ServeConfig& config, RuntimeSettings* settings) {
  // Reading a pipe could block the handling of signals.
  if (!CanReadServeAgain(config)) return false;
  const absl::StatusOr<ServeConfig> again = ReadServeAgain(config);
  if (!again.ok()) {
    LogEvent(Severity::kError, "settings_reload_failed",
             absl::StrCat("the previous settings stay in use: ", again.status().message()));
    return true;
  }
  const std::vector<std::string> need_restart = settings->Reconfigure(*again);
  LogEvent(Severity::kInfo, "settings_reloaded", "read the configuration file again");
  if (!need_restart.empty()) {
    LogEvent(Severity::kWarning, "settings_need_restart",
             "restart the node to change these settings: " + absl::StrJoin(need_restart, ", "));
  }
  return true;
}

}  // namespace holdfast
