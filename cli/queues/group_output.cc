#include "cli/queues/group_output.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "cli/flags/values.h"
#include "cli/output/job_output.h"
#include "google/protobuf/timestamp.pb.h"

namespace holdfast {
namespace {

// Spaces at the ends would not show.
std::string NameInTable(const std::string& name) {
  return name.starts_with(' ') || name.ends_with(' ') ? ShellWord(name) : Printable(name);
}

absl::Time GroupInstant(const google::protobuf::Timestamp& time) {
  return absl::FromUnixSeconds(time.seconds()) + absl::Nanoseconds(time.nanos());
}

// The node's clock may differ from ours, so a span can be negative.
std::string GroupSpanText(absl::Duration span) {
  return span < absl::Seconds(1) ? "<1s"
                                 : absl::FormatDuration(absl::Trunc(span, absl::Seconds(1)));
}

std::string GroupWaitWord(v1::GroupWait wait) {
  return EnumWord(v1::GroupWait_Name(wait), "GROUP_WAIT_");
}

// What follows the name of a group that waits.
std::string GroupWaitText(const std::string& queue, const v1::JobGroup& group, absl::Time now) {
  const std::string job = absl::StrCat(group.holding_job_id());
  const std::string name = ShellWord(queue);
  const std::string both =
      absl::StrCat(group.name().starts_with('-') ? "-- " : "", name, " ", ShellWord(group.name()));
  const std::string when =
      group.has_wait_end_time()
          ? absl::StrCat(TimeText(group.wait_end_time()), " (in ",
                         GroupSpanText(GroupInstant(group.wait_end_time()) - now), ")")
          : "an unknown time";
  const std::string remove = "\n  to delete the job: holdfast jobs delete " + job;
  const std::string kick = "\n  to retry the job now: holdfast jobs kick " + job + remove;
  const std::string reserved = absl::StrCat("job ", job, " is reserved, and its lease ends at ",
                                            when, remove, " --cancel-reserved");
  switch (group.wait()) {
    case v1::GROUP_WAIT_BURIED:
      if (group.buried() <= 1) return absl::StrCat("has stopped: job ", job, " is buried", kick);
      return absl::StrCat("has stopped: job ", job, " and ", group.buried() - 1, " more are buried",
                          kick, "\n  to retry them all: holdfast jobs retry --queue ", name,
                          " --group ", ShellWord(group.name()));
    case v1::GROUP_WAIT_RETRY:
      if (!group.has_wait_end_time()) {
        return absl::StrCat("waits for job ", job, ": see holdfast why ", job);
      }
      return absl::StrCat("waits for the retry of job ", job, " at ", when, kick);
    case v1::GROUP_WAIT_HOLD:
      return absl::StrCat("is on hold until ", when,
                          "\n  to end all holds and any pause of the queue: holdfast resume ",
                          name);
    case v1::GROUP_WAIT_LIMIT:
      return absl::StrCat("is at its limit: ", reserved);
    case v1::GROUP_WAIT_RUN:
      return absl::StrCat("waits for the end of its run: ", reserved);
    case v1::GROUP_WAIT_PAUSED:
      return absl::StrCat("is paused since ", TimeText(group.pause_time()),
                          "\n  to resume it: holdfast queue group resume ", both);
    case v1::GROUP_WAIT_RATE:
      if (group.overrides().has_max_rate()) {
        return absl::StrCat("waits for its own rate limit until ", when,
                            "\n  to change that: holdfast queue group set --max-rate RATE ", both);
      }
      return absl::StrCat("waits for its rate limit until ", when,
                          "\n  to change the rate of all groups: holdfast queue set ", name,
                          " --group-max-rate RATE");
    default:
      return "waits for a reason that this version does not know";
  }
}

}  // namespace

nlohmann::json JobGroupJson(const v1::JobGroup& group) {
  nlohmann::json out = {{"name", group.name()},
                        {"ready", group.ready()},
                        {"delayed", group.delayed()},
                        {"reserved", group.reserved()},
                        {"buried", group.buried()}};
  if (group.oldest_job_id() != 0) {
    out["oldest_job_id"] = group.oldest_job_id();
    out["oldest_job_create_time"] = TimeText(group.oldest_job_create_time());
  }
  if (group.wait() != v1::GROUP_WAIT_UNSPECIFIED) out["wait"] = GroupWaitWord(group.wait());
  if (group.holding_job_id() != 0) out["holding_job_id"] = group.holding_job_id();
  if (group.has_wait_end_time()) out["wait_end_time"] = TimeText(group.wait_end_time());
  if (group.has_pause_time()) out["pause_time"] = TimeText(group.pause_time());
  const v1::GroupOverrides& own = group.overrides();
  if (own.has_max_reserved()) out["overrides"]["max_reserved"] = own.max_reserved();
  if (own.has_max_rate()) out["overrides"]["max_rate"] = RateLimitJson(own.max_rate());
  if (own.has_max_jobs()) out["overrides"]["max_jobs"] = own.max_jobs();
  if (own.paused()) out["overrides"]["paused"] = true;
  return out;
}

std::string GroupOverridesText(const v1::GroupOverrides& overrides) {
  std::vector<std::string> parts;
  if (overrides.paused()) parts.emplace_back("paused");
  if (overrides.has_max_reserved()) {
    const uint64_t limit = overrides.max_reserved();
    parts.push_back("max reserved " + (limit == 0 ? "none" : absl::StrCat(limit)));
  }
  if (overrides.has_max_rate()) parts.push_back("max rate " + RateLimitText(overrides.max_rate()));
  if (overrides.has_max_jobs()) {
    const uint64_t limit = overrides.max_jobs();
    parts.push_back("max jobs " + (limit == 0 ? "none" : absl::StrCat(limit)));
  }
  return absl::StrJoin(parts, ", ");
}

std::string JobGroupsText(const CliContext& context, const std::string& queue,
                          const std::vector<v1::JobGroup>& groups, absl::Time now) {
  std::vector<TableRow> rows = {
      {"GROUP", "READY", "DELAYED", "RESERVED", "BURIED", "OLDEST JOB", "AGE", "WAITS FOR"}};
  const bool shows_overrides = std::ranges::any_of(groups, &v1::JobGroup::has_overrides);
  if (shows_overrides) rows.front().emplace_back("OVERRIDES");
  if (queue.empty()) rows.front().insert(rows.front().begin(), "QUEUE");
  std::string reasons;
  std::string sums_note;
  for (const v1::JobGroup& group : groups) {
    const bool has_job = group.oldest_job_id() != 0;
    const bool waits = group.wait() != v1::GROUP_WAIT_UNSPECIFIED;
    rows.push_back(
        {NameInTable(group.name()), absl::StrCat(group.ready()), absl::StrCat(group.delayed()),
         absl::StrCat(group.reserved()), absl::StrCat(group.buried()),
         has_job ? absl::StrCat(group.oldest_job_id()) : "-",
         has_job ? GroupSpanText(now - GroupInstant(group.oldest_job_create_time())) : "-",
         waits ? GroupWaitWord(group.wait()) : "-"});
    if (shows_overrides) {
      rows.back().push_back(group.has_overrides() ? GroupOverridesText(group.overrides()) : "-");
    }
    if (queue.empty() && group.queue().empty()) {
      // A dash would claim that the group waits for nothing, and has no overrides.
      std::fill(rows.back().end() - (shows_overrides ? 2 : 1), rows.back().end(), "?");
      rows.back().insert(rows.back().begin(), "(several)");
      sums_note =
          "\nTo see a group in each of its queues: holdfast queue groups --all-queues GROUP\n";
    } else if (queue.empty()) {
      rows.back().insert(rows.back().begin(), Printable(group.queue()));
    }
    if (!waits) continue;
    absl::StrAppend(&reasons, "\ngroup ", ShellWord(group.name()),
                    queue.empty() ? " of queue " + ShellWord(group.queue()) : "", " ",
                    GroupWaitText(queue.empty() ? group.queue() : queue, group, now), "\n");
  }
  return TableText(rows) + context.Pastable(reasons + sums_note);
}

}  // namespace holdfast
