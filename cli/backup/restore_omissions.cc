#include "cli/backup/restore_omissions.h"

#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/printable.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"

namespace holdfast {
namespace {

// A failure, such as a missing permission, must not fail the restore. It leaves more names.
std::set<std::string> SchedulesMissingIn(const std::string& queue, std::set<std::string> names,
                                         Client* client) {
  schedule::v1::ListSchedulesRequest request;
  request.set_queue(queue);
  while (!names.empty()) {
    const auto page = client->Call<schedule::v1::ListSchedulesResponse>(
        "/holdfast.schedule.v1.Schedules/ListSchedules", request);
    if (!page.ok()) break;
    for (const auto& running : page->schedules()) names.erase(running.name());
    if (page->next_page_token().empty()) break;
    request.set_page_token(page->next_page_token());
  }
  return names;
}

}  // namespace

std::vector<std::string> RestoreOmissions::Describe(Client* client) const {
  std::vector<std::string> lines;
  for (const auto& [name, queue] : queues_) {
    const std::set<std::string> missing = SchedulesMissingIn(name, queue.schedules, client);
    if (!missing.empty()) {
      lines.push_back(
          absl::StrCat("the schedules of queue '", Printable(name),
                       "' are left out; create them again, or restore with --data-dir (schedules: ",
                       Printable(absl::StrJoin(missing, ", ")), ")"));
    }
    if (queue.keys > queue.kept_keys) {
      lines.push_back(absl::StrCat("the dedup keys of queue '", Printable(name),
                                   "' are left out, so a repeated enqueue adds its job again; only "
                                   "a restore with --data-dir keeps them (keys: ",
                                   queue.keys - queue.kept_keys, ")"));
    }
    if (queue.jobs > 0) {
      lines.push_back(absl::StrCat(
          "restored jobs of queue '", Printable(name),
          "' lose their dedup keys below feature level 10, so a get, cancel or replace by key does "
          "not find them (jobs: ",
          queue.jobs, ")"));
    }
  }
  return lines;
}

}  // namespace holdfast
