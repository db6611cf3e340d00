#include "cli/apply/schedule_section.h"

#include <map>
#include <utility>

#include "base/status_macros.h"
#include "cli/apply/file_keys.h"
#include "server/api/validation.h"
#include "server/services/schedule/schedule_messages.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {
namespace {

// The paths are the same in Schedule and in PutScheduleRequest.
FileKeys ScheduleFileKeys() {
  return {
      {"cron", "timing.cron"},
      {"time-zone", "timing.time_zone"},
      {"every", "timing.every"},
      {"start", "timing.start_time"},
      {"missed", "missed"},
      {"grace", "grace"},
      {"no-overlap", "no_overlap"},
      {"body", "job.body"},
      // Generated from queue/model/job_fields.toml (file keys). Do not edit.
      {"priority", "job.priority"},
      {"delay", "job.delay"},
      {"lease", "job.lease"},
      {"ttl", "job.ttl"},
      {"keep-finished", "job.keep_finished"},
      {"group", "job.group"},
      {"dedup-key", "job.dedup_key"},
      {"dedup-window", "job.dedup_window"},
      {"dedup-scope", "job.dedup_scope"},
      {"on-repeat", "job.on_repeat"},
      {"max-delay", "job.max_delay"},
      {"buried", "job.buried"},
      // End of generated code.
  };
}

absl::Status ReadAttributesKey(const YamlNode& section, v1::JobSpec* job) {
  const YamlNode* const attributes = section.Find("attributes");
  if (attributes == nullptr) return absl::OkStatus();
  RETURN_IF_ERROR(attributes->Expect(YamlNode::Kind::kMap));
  for (const YamlNode& node : attributes->children) {
    ASSIGN_OR_RETURN((*job->mutable_attributes())[node.key], ReadFileString(node));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<DeclaredSchedule> ReadScheduleSection(const YamlNode& section,
                                                     const std::string& queue,
                                                     size_t body_bytes_max) {
  DeclaredSchedule declared;
  declared.request.set_queue(queue);
  declared.request.set_name(section.key);
  FileKeys keys = ScheduleFileKeys();
  RETURN_IF_ERROR(ReadFileKeys(section, keys, {"attributes"}, &declared.request));
  RETURN_IF_ERROR(ReadAttributesKey(section, declared.request.mutable_job()));
  keys.push_back({"attributes", "job.attributes"});

  ScheduleSpec spec;
  Violation violation = CheckQueueName("name", section.key);
  if (violation == nullptr) violation = CheckScheduleSpec(declared.request, body_bytes_max, &spec);
  if (violation != nullptr) return FileErrorOf(*violation, section, keys);
  if (spec.start != LogDuration()) PlaceScheduleStart(LogDuration(), &spec);

  ScheduleView view;
  view.row.spec = EncodeScheduleSpec(spec);
  RETURN_IF_ERROR(
      FillSchedule(view, ScheduleParts::kWithJob, LogDuration(), &declared.result, nullptr));
  return declared;
}

YamlNode WriteScheduleSection(const schedule::v1::Schedule& stored) {
  schedule::v1::Schedule defaults;
  defaults.mutable_timing()->set_time_zone("UTC");
  defaults.mutable_job()->set_priority(1024);
  defaults.mutable_grace()->set_seconds(OutagePolicy().grace.micros() / 1'000'000);
  defaults.set_missed(schedule::v1::MISSED_TICKS_ONE);
  if (stored.dedup_scope_omitted()) defaults.mutable_job()->set_dedup_scope(v1::DEDUP_SCOPE_WINDOW);
  YamlNode section = WriteFileKeys(stored, ScheduleFileKeys(), defaults);

  std::map<std::string, std::string> sorted;
  for (const auto& [name, value] : stored.job().attributes()) sorted[name] = value;
  YamlNode attributes = YamlNode::Map();
  for (const auto& [name, value] : sorted) attributes.Add(name, YamlNode::Scalar(value));
  if (!sorted.empty()) section.Add("attributes", std::move(attributes));
  return section;
}

}  // namespace holdfast
