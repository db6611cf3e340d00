#include "cli/backup/restored_spec.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/utf8.h"
#include "client/duration.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "server/api/message_attributes.h"
#include "server/engine/codec/inherited_ttl.h"

namespace holdfast {

LogTime LogTimeOf(const google::protobuf::Timestamp& time, LogDuration wall_shift) {
  return LogTime::FromMicros(static_cast<uint64_t>((time.seconds() * 1'000'000) +
                                                   (time.nanos() / 1000) - wall_shift.micros()));
}

bool MatchesAcrossClockSteps(const google::protobuf::Timestamp& time, LogTime saved) {
  return saved.micros() % 1'000'000 == static_cast<uint64_t>(time.nanos() / 1000);
}

Provenance ProvenanceOfSaved(const PayloadView& payload) {
  if (payload.provenance.empty()) return {};
  return DecodeProvenance(payload.provenance).value_or(Provenance());
}

v1::JobSpec SpecOfPayload(const PayloadView& payload) {
  v1::JobSpec spec;
  spec.set_body(std::string(payload.body));
  FillJobAttributes(payload, &spec);
  if (const Envelope envelope = ProvenanceOfSaved(payload).envelope; envelope != Envelope()) {
    FillJobEnvelope(envelope, spec.mutable_envelope());
    spec.mutable_envelope()->clear_restore_key();
  }
  spec.set_group(std::string(payload.group));
  return spec;
}

v1::JobSpec SpecOfArrival(const JobSpec& job, const PayloadView& payload) {
  v1::JobSpec spec = SpecOfPayload(payload);
  spec.set_priority(job.priority);
  spec.set_buried(job.buried);
  if (job.keep_seconds > 0) spec.mutable_keep_finished()->set_seconds(job.keep_seconds);
  if (job.delay != LogDuration()) {
    *spec.mutable_delay() = ToProto(std::min(SpanOf(job.delay), kLongestSpan));
  }
  if (job.lease != LogDuration()) {
    *spec.mutable_lease() = ToProto(std::clamp(SpanOf(job.lease), kShortestSpan, kLongestLease));
  }
  if (job.ttl != LogDuration()) {
    *spec.mutable_ttl() = ToProto(std::clamp(SpanOf(job.ttl), kShortestSpan, kLongestSpan));
  }
  if (job.dedup_key.empty()) return spec;
  spec.set_dedup_key(std::string(job.dedup_key));
  if (job.on_repeat == OnRepeat::kReplace) spec.set_on_repeat(v1::ON_REPEAT_REPLACE);
  if (job.dedup_scope == DedupScope::kWindow) spec.set_dedup_scope(v1::DEDUP_SCOPE_WINDOW);
  if (job.dedup_scope == DedupScope::kDone || job.dedup_scope == DedupScope::kWaiting) {
    spec.set_dedup_scope(job.dedup_scope == DedupScope::kDone ? v1::DEDUP_SCOPE_DONE
                                                              : v1::DEDUP_SCOPE_WAITING);
  } else if (job.dedup_window != LogDuration()) {
    *spec.mutable_dedup_window() = ToProto(SpanOf(job.dedup_window));
  }
  return spec;
}

std::string RestoreKeyPrefix(std::string_view cluster_id, uint32_t round) {
  return absl::StrCat(kRestoreKeyPrefix, std::string(cluster_id),
                      round == 1 ? "" : absl::StrCat("/", round), ":");
}

std::string RestoreKeyPrefix(std::string_view cluster_id, uint32_t round, JobId first) {
  return absl::StrCat(kRestoreKeyPrefix, std::string(cluster_id), "/", round, "/", first.value(),
                      ":");
}

std::vector<JobId> IdsInRestoreKey(std::string_view cluster_id, std::string_view key) {
  const std::vector<std::string> parts = absl::StrSplit(std::string(key), ':');
  if (parts.size() != 3 || !key.starts_with(kRestoreKeyPrefix)) return {};
  const std::vector<std::string> source = absl::StrSplit(parts[1], '/');  // cluster, round, first
  uint64_t id = 0;
  if (source[0] != cluster_id || !absl::SimpleAtoi(parts[2], &id)) return {};
  std::vector<JobId> ids = {JobId(id)};
  if (source.size() == 3 && absl::SimpleAtoi(source[2], &id)) ids.emplace_back(id);
  return ids;
}

void SetRestoreKey(std::string_view prefix, std::string_view name, v1::JobSpec* spec) {
  spec->set_dedup_key(std::string(prefix).append(name));
  *spec->mutable_dedup_window() = ToProto(SpanOf(kDedupWindowMax));
  spec->set_dedup_scope(v1::DEDUP_SCOPE_WINDOW);
  spec->clear_on_repeat();
}

void MarkAsRestored(std::string_view prefix, std::string_view name, v1::JobSpec* spec) {
  spec->mutable_restored()->set_key(std::string(prefix).append(name));
}

void SetSavedKey(std::string_view key, DedupScope scope, absl::Duration window, v1::JobSpec* spec) {
  if (key.empty() || key.starts_with(kRestoreKeyPrefix) || !IsUtf8(key)) return;
  spec->set_dedup_key(std::string(key));
  const bool is_unique = scope == DedupScope::kDone || scope == DedupScope::kWaiting;
  // A job that begins buried can hold only a key without a scope.
  if (is_unique && !spec->buried()) {
    return spec->set_dedup_scope(scope == DedupScope::kDone ? v1::DEDUP_SCOPE_DONE
                                                            : v1::DEDUP_SCOPE_WAITING);
  }
  if (scope == DedupScope::kWindow) spec->set_dedup_scope(v1::DEDUP_SCOPE_WINDOW);
  *spec->mutable_dedup_window() =
      ToProto(std::clamp(window, absl::Microseconds(1), SpanOf(kDedupWindowMax)));
}

void AddReceipts(const Provenance& provenance, v1::JobSpec* spec) {
  for (const PushReceipt& receipt : provenance.receipts) {
    v1::WebhookId* const id = spec->mutable_restored()->add_webhook_ids();
    id->set_queue(std::string(receipt.queue));
    id->set_cluster_id(std::string(receipt.identity.cluster));
    id->set_job_id(receipt.identity.job.value());
    id->set_recipients(receipt.recipients);
  }
}

}  // namespace holdfast
