#include "cli/auth/token_leftovers.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"
#include "server/auth/permissions.h"

namespace holdfast {
namespace {

using StopCommands = absl::StatusOr<std::vector<std::string>>;

constexpr size_t kStopCommandsMax = 20;

StopCommands FindSchedulesWithin(const auth::Permissions& allowed, Client* client) {
  std::vector<std::string> commands;
  schedule::v1::ListSchedulesRequest request;
  request.set_page_size(1000);
  do {
    ASSIGN_OR_RETURN(const auto page,
                     client->Call<schedule::v1::ListSchedulesResponse>(
                         "/holdfast.schedule.v1.Schedules/ListSchedules", request));
    for (const schedule::v1::Schedule& each : page.schedules()) {
      if (!each.paused() && allowed.May(auth::Permission::kManage, each.queue()) &&
          allowed.May(auth::Permission::kEnqueue, each.queue())) {
        commands.push_back(
            ShellCommand({"holdfast", "schedule", "pause", each.name(), "--queue", each.queue()}));
      }
    }
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return commands;
}

StopCommands FindTasksOfCreator(const std::string& creator, Client* client) {
  ASSIGN_OR_RETURN(const auto list,
                   client->Call<manage::v1::ListTasksResponse>(
                       "/holdfast.manage.v1.Manage/ListTasks", manage::v1::ListTasksRequest()));
  std::vector<std::string> commands;
  for (const manage::v1::Task& task : list.tasks()) {
    if (task.creator() == creator && !task.has_end_time()) {
      commands.push_back(ShellCommand({"holdfast", "task", "cancel", task.id()}));
    }
  }
  return commands;
}

void PrintStopCommands(const char* what, const StopCommands& commands) {
  if (!commands.ok()) {
    std::fprintf(stderr, "holdfast: any %s keep running. Could not list them: %s\n", what,
                 Printable(std::string(commands.status().message())).c_str());
    return;
  }
  if (commands->empty()) return;
  std::fprintf(stderr, "holdfast: %s keep running. To stop them:\n", what);
  const size_t shown = std::min(commands->size(), kStopCommandsMax);
  for (size_t at = 0; at < shown; ++at) std::fprintf(stderr, "  %s\n", (*commands)[at].c_str());
  if (shown < commands->size()) std::fprintf(stderr, "and %zu more\n", commands->size() - shown);
}

}  // namespace

void WarnOfTokenLeftovers(const auth::v1::Token& token, Client* client) {
  // A newer node may know more permissions.
  const auth::Permissions allowed =
      auth::Permissions::Parse({token.allow().begin(), token.allow().end()})
          .value_or(auth::Permissions::Admin());
  if (!allowed.MayAny(auth::Permission::kManage)) return;
  PrintStopCommands("schedules that the token may have set", FindSchedulesWithin(allowed, client));
  PrintStopCommands("bulk tasks that the token started", FindTasksOfCreator(token.name(), client));
}

}  // namespace holdfast
