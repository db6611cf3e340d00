#include "cli/backup/backup_output.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "queue/model/history.h"
#include "queue/tables/outbox.h"
#include "server/services/backup/backup_keys.h"

namespace holdfast {
namespace {

backup::v1::ShardSummary SumOfShards(const backup::v1::Trailer& trailer) {
  backup::v1::ShardSummary sum;
  for (const backup::v1::ShardSummary& shard : trailer.shards()) {
    sum.set_bytes(sum.bytes() + shard.bytes());
    sum.set_digest(sum.digest() + shard.digest());
    sum.set_queues(sum.queues() + shard.queues());
    sum.set_ready(sum.ready() + shard.ready());
    sum.set_delayed(sum.delayed() + shard.delayed());
    sum.set_reserved(sum.reserved() + shard.reserved());
    sum.set_buried(sum.buried() + shard.buried());
  }
  return sum;
}

uint64_t JobsIn(const backup::v1::ShardSummary& summary) {
  return summary.ready() + summary.delayed() + summary.reserved() + summary.buried();
}

std::string TimeAfterStart(const backup::v1::Header& header, int64_t micros) {
  return absl::FormatTime(
      "%Y-%m-%dT%H:%M:%E3SZ",
      absl::FromUnixMicros(header.start_time_micros()) + absl::Microseconds(micros),
      absl::UTCTimeZone());
}

nlohmann::json BackupHeaderJson(const backup::v1::Header& header) {
  nlohmann::json json = {{"backup_id", absl::StrFormat("%016x", header.backup_id())},
                         {"cluster_id", header.cluster_id()},
                         {"node_id", header.node_id()},
                         {"version", header.version()},
                         {"format", header.format()},
                         {"feature_level", header.feature_level()},
                         {"stale", header.stale()},
                         {"start_time", TimeAfterStart(header, 0)}};
  if (!header.key_id().empty()) json["key_id"] = BackupKeyIdText(header.key_id());
  return json;
}

std::string BackupHeaderText(const backup::v1::Header& header) {
  std::string text = absl::StrFormat("backup   %016x\n", header.backup_id());
  absl::StrAppendFormat(&text, "source   node %d of cluster %s%s\n", header.node_id(),
                        Printable(header.cluster_id()),
                        header.stale() ? ", possibly out of date (--stale)" : "");
  absl::StrAppendFormat(&text, "version  %s, feature level %d\n", Printable(header.version()),
                        header.feature_level());
  if (!header.key_id().empty()) {
    absl::StrAppend(&text, "key      ", BackupKeyIdText(header.key_id()), "\n");
  }
  absl::StrAppend(&text, "began    ", TimeAfterStart(header, 0), "\n");
  return text;
}

}  // namespace

nlohmann::json BackupJson(const backup::v1::Header& header, const backup::v1::Trailer& trailer,
                          uint64_t on_their_way) {
  nlohmann::json shards = nlohmann::json::array();
  for (const backup::v1::ShardSummary& shard : trailer.shards()) {
    shards.push_back({{"shard", shards.size()},
                      {"index", shard.index()},
                      {"term", shard.term()},
                      {"jobs", JobsIn(shard)},
                      {"bytes", shard.bytes()}});
  }
  const backup::v1::ShardSummary sum = SumOfShards(trailer);
  nlohmann::json json = {{"end_time", TimeAfterStart(header, trailer.duration_micros())},
                         {"bytes", sum.bytes()},
                         {"digest", absl::StrFormat("%016x", sum.digest())},
                         {"queue_count", sum.queues()},
                         {"jobs", JobsIn(sum)},
                         {"ready", sum.ready()},
                         {"delayed", sum.delayed()},
                         {"reserved", sum.reserved()},
                         {"buried", sum.buried()},
                         {"shards", std::move(shards)}};
  json.update(BackupHeaderJson(header));
  if (on_their_way > 0) json["on_their_way"] = on_their_way;
  return json;
}

std::string BackupText(const backup::v1::Header& header, const backup::v1::Trailer& trailer,
                       uint64_t on_their_way) {
  const backup::v1::ShardSummary sum = SumOfShards(trailer);
  std::string text = BackupHeaderText(header);
  absl::StrAppend(&text, "ended    ", TimeAfterStart(header, trailer.duration_micros()), "\n");
  absl::StrAppendFormat(&text, "shards   %d\nqueues   %d\n", header.shards(), sum.queues());
  absl::StrAppendFormat(&text, "jobs     %d: %d ready, %d delayed, %d reserved, %d buried\n",
                        JobsIn(sum), sum.ready(), sum.delayed(), sum.reserved(), sum.buried());
  if (on_their_way > 0) absl::StrAppend(&text, "outbox   ", on_their_way, " more on their way\n");
  absl::StrAppendFormat(&text, "bytes    %d\ndigest   %016x\n", sum.bytes(), sum.digest());
  return text;
}

nlohmann::json LockedBackupJson(const backup::v1::Header& header) {
  nlohmann::json json = BackupHeaderJson(header);
  json["unverified"] = true;
  return json;
}

std::string LockedBackupText(const backup::v1::Header& header) {
  return absl::StrCat(BackupHeaderText(header), "shards   ", header.shards(),
                      "\n\nThe backup is encrypted, and this header is unverified. To check it "
                      "and see the rest, add --backup-key-file.\n");
}

absl::Status QueueCatalog::OnQueue(const QueueRecord& queue) {
  if (ParseLaneName(queue.name).has_value()) return absl::OkStatus();
  if (IsHistory(queue)) {
    finished_[std::string(OwnerNameOf(queue))] = TotalsOfHistory(queue).jobs;
    return absl::OkStatus();
  }
  queues_[queue.name].counts = std::to_array(queue.counts);
  queues_[queue.name].suspended = queue.flow->suspended;
  queues_[queue.name].pushes = queue.push != nullptr;
  queues_[queue.name].overridden = queue.groups->overridden;
  return absl::OkStatus();
}

absl::Status QueueCatalog::OnBatch(BatchId, const BatchRow& batch) {
  // A batch without jobs can outlast its idle queue.
  if (batch.state != BatchState::kFinished) queues_.try_emplace(batch.queue);
  return absl::OkStatus();
}

bool QueueCatalog::Has(const std::string& name) const {
  return queues_.contains(name) || ByTarget().contains(name);
}

uint64_t QueueCatalog::FinishedIn(const std::string& name) const {
  const auto found = finished_.find(name);
  return found == finished_.end() ? 0 : found->second;
}

std::map<std::string, QueueCatalog::Row> QueueCatalog::Rows() const {
  std::map<std::string, Row> rows = queues_;
  for (const auto& [target, count] : ByTarget()) rows[target].on_their_way = count;
  return rows;
}

nlohmann::json QueueCatalog::Json() const {
  nlohmann::json queues = nlohmann::json::array();
  for (const auto& [name, row] : Rows()) {
    const auto [ready, delayed, reserved, buried] = row.counts;
    queues.push_back({{"name", name},
                      {"ready", ready},
                      {"delayed", delayed},
                      {"reserved", reserved},
                      {"buried", buried}});
    if (row.suspended > 0) queues.back()["suspended"] = row.suspended;
    if (row.pushes) queues.back()["pushes"] = true;
    if (row.overridden.groups > 0) {
      queues.back()["overridden_groups"] = row.overridden.groups;
      queues.back()["paused_groups"] = row.overridden.paused;
    }
    if (row.on_their_way > 0) queues.back()["on_their_way"] = row.on_their_way;
    if (FinishedIn(name) > 0) queues.back()["finished"] = FinishedIn(name);
  }
  return queues;
}

std::string QueueCatalog::Text() const {
  std::string text =
      absl::StrFormat("%10s %10s %10s %10s  QUEUE\n", "READY", "DELAYED", "RESERVED", "BURIED");
  for (const auto& [name, row] : Rows()) {
    for (const uint64_t count : row.counts) absl::StrAppendFormat(&text, "%10d ", count);
    absl::StrAppend(&text, " ", Printable(name));
    if (row.suspended > 0) absl::StrAppend(&text, " (", row.suspended, " suspended)");
    if (row.pushes) text += " (pushes)";
    if (row.overridden.groups > 0) {
      absl::StrAppend(&text, " (groups with overrides: ", row.overridden.groups,
                      ", paused: ", row.overridden.paused, ")");
    }
    if (row.on_their_way > 0) absl::StrAppend(&text, " (", row.on_their_way, " more on their way)");
    if (FinishedIn(name) > 0) absl::StrAppend(&text, " (", FinishedIn(name), " finished)");
    text += '\n';
  }
  return text;
}

}  // namespace holdfast
