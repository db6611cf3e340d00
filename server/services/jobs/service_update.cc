// HoldfastService: changing a queue's options.

#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "queue/model/command.h"
#include "queue/model/records.h"
#include "server/api/call_warnings.h"
#include "server/api/message_job.h"
#include "server/api/message_options.h"
#include "server/api/message_queue.h"
#include "server/api/visibility_timeout.h"
#include "server/engine/codec/sqs_delay.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/follow_up_targets.h"
#include "server/services/jobs/service.h"
#include "server/services/jobs/update_review.h"

namespace holdfast {
namespace {

constexpr int kUpdateConflictsMax = 16;
constexpr uint32_t kFieldLabels = kFieldOf<&QueueOptions::labels>;

// One UpdateQueue. Each step passes a copy to the next. The pointers last until the call ends.
struct QueueUpdateCall {
  Engine* engine = nullptr;
  rpc::Call* call = nullptr;
  const v1::UpdateQueueRequest* request = nullptr;
  v1::Queue* response = nullptr;
  LogDuration shift = {};
  FollowUpTargets* follow_ups = nullptr;
  bool has_guards = false;  // the cluster has kLevelOfGuards
  PutQueueOptionsCommand put = {};
  CallWarnings warnings = {};
  std::optional<QueueRevision> basis = std::nullopt;  // the write depends on it
  int conflicts = 0;

  void Begin() const {
    Command given;
    if (const Violation violation = ToCommand(*request, &given)) return Refuse(call, *violation);
    const auto go_on = [next = *this](const ReviewedUpdate& reviewed) mutable {
      next.put = reviewed.put;
      next.warnings = reviewed.warnings;
      if (next.has_guards) next.basis = reviewed.basis;
      next.Reviewed();
    };
    ReviewQueueUpdate(engine, call, request, std::get<PutQueueOptionsCommand>(given.body), go_on);
  }

  void Reviewed() const {
    if (!SetsLabels() && (put.fields & kFieldDefaultLease) == 0) return WriteAsGiven();
    engine->Ask(QueueQuery{request->queue().name()},
                [next = *this](const QueueResult& found) { next.WriteWithReservedLabels(found); });
  }

  bool SetsLabels() const { return (put.fields & kFieldLabels) != 0; }
  bool KeepsReservedLabels() const { return SetsLabels() && !HasReservedLabels(request->queue()); }

  bool SetsFifoLabels() const { return SetsLabels() && put.queue.ends_with(".fifo"); }

  // A FIFO queue's new delay must reach its delayed messages, or new ones could overtake them.
  std::optional<DelayChange> DelayChangeOf(const QueueOptions& before,
                                           const QueueOptions& after) const {
    if (!SetsFifoLabels() || !before.group_runs || !after.group_runs) return std::nullopt;
    const DelayChange change = {.before = LogDuration::Seconds(SqsDelaySecondsOf(before)),
                                .after = LogDuration::Seconds(SqsDelaySecondsOf(after))};
    return change.before == change.after ? std::nullopt : std::optional(change);
  }

  // Whether the request's lease is also meant as SQS's visibility timeout.
  bool SetsVisibility(const QueueOptions& before, const QueueOptions& after) const {
    if ((put.fields & kFieldDefaultLease) == 0 ||
        VisibilityLabelOf(before) != VisibilityLabelOf(after))
      return false;
    const bool changes_lease = after.default_lease != before.default_lease;
    // Without a mask, a client may be writing back the lease that it has read.
    if (request->update_mask().paths().empty())
      return changes_lease || put.fields == kFieldDefaultLease;
    const bool sets_all = put.fields == kAllQueueOptionFields;
    if (!sets_all && (PopulatedOptionFields(request->queue()) & ~put.fields) == 0) return true;
    // A client that sends the whole queue may reset a lease that it knows nothing about. That must
    // not shorten the timeout.
    if (!changes_lease || after.default_lease == QueueOptions().default_lease) return false;
    // If the mask names the labels, as that of `holdfast apply` does, they have the wanted timeout.
    return sets_all || !SetsLabels() || KeepsReservedLabels();
  }

  bool ExtendsTtl() const { return has_guards && (put.fields & kFieldOf<&QueueOptions::ttl>) != 0; }

  // `read`: as `basis`, which comes first if the review has one.
  ConfigureQueueCommand WithCondition(std::optional<QueueRevision> read = std::nullopt) const {
    ConfigureQueueCommand command = {.queue = put.queue,
                                     .options = put.options,
                                     .fields = put.fields,
                                     .revision = QueueRevision(request->expected_revision()),
                                     .retimes_ttl = request->retroactive_ttl(),
                                     .extends_ttl = ExtendsTtl()};
    if (basis.has_value()) read = basis;
    if (request->expected_revision() != 0 || !read.has_value()) return command;
    command.revision = *read;
    if (*read == QueueRevision()) command.presence = Presence::kAbsent;
    return command;
  }

  void WriteAsGiven() const {
    if (request->expected_revision() == 0 && !request->retroactive_ttl() && !basis.has_value() &&
        !ExtendsTtl()) {
      return Write({.request = {}, .body = put});
    }
    Write({.request = {}, .body = WithCondition()});
  }

  void WriteWithReservedLabels(const QueueResult& found) const {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    const QueueOptions before =
        found.queues.empty() ? QueueOptions() : found.queues.front().options;
    ConfigureQueueCommand command =
        WithCondition(found.queues.empty() ? QueueRevision() : RevisionOf(found.queues.front()));
    bool depends_on_labels = false;
    if (SetsLabels()) {
      v1::Queue stored;
      FillQueueOptions(before, &stored);
      v1::Queue wanted = request->queue();
      KeepReservedLabels(stored, &wanted);
      depends_on_labels = KeepsReservedLabels()
                              ? !wanted.labels().empty()
                              : wanted.labels_size() > request->queue().labels_size();
      QueueOptions labelled;
      if (const Violation violation = ReadQueueOptions(wanted, &labelled)) {
        violation->description += " (including the reserved labels, which stay)";
        return Refuse(call, *violation);
      }
      command.options.labels = labelled.labels;
    }
    QueueOptions after = MergeOptions(before, command.options, command.fields);
    const QueueLabels given = after.labels;
    if (SetsVisibility(before, after)) MatchVisibilityToLease(put.queue, before, &after);
    command.delay_change = DelayChangeOf(before, after);
    if (after.labels != given) {
      command.options.labels = after.labels;
      command.fields |= kFieldLabels;
    } else if (!depends_on_labels && !command.delay_change.has_value()) {
      return WriteAsGiven();
    }
    Write({.request = {}, .body = command});
  }

  void Write(const Command& command) const {
    engine->Execute(
        command, [next = *this](const ExecuteResult& result) mutable { next.Written(result); },
        ClientOf(call));
  }

  void Written(const ExecuteResult& result) {
    const OutcomeCode code = result.outcome.code;
    if (result.status.ok() && request->expected_revision() == 0 &&
        (code == OutcomeCode::kQueueChanged || code == OutcomeCode::kRecordChanged)) {
      if (++conflicts < kUpdateConflictsMax) return Begin();
      return call->Finish(
          FailureOf(absl::UnavailableError("The queue kept changing; nothing was done.")).ToGrpc());
    }
    if (const auto failure = WholeFailure(result, 0)) return call->Finish(failure->ToGrpc());
    engine->Ask(QueueQuery{request->queue().name()},
                [next = *this](const QueueResult& found) { next.Finish(found); });
  }

  void Finish(const QueueResult& found) const {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    follow_ups->Forget(put.queue);
    // Somebody else has deleted it in between.
    if (found.queues.empty()) return call->Finish(FailureOf(OutcomeCode::kQueueNotFound).ToGrpc());
    FillQueue(found.queues.front(), found.default_retry, found.now, shift, engine->Info().shards,
              response);
    warnings.Report(response->mutable_warnings());
    call->Finish(grpc::Status::OK);
  }
};

}  // namespace

void HoldfastService::UpdateQueue(rpc::Call* call, const v1::UpdateQueueRequest* request,
                                  v1::Queue* response) {
  const QueueUpdateCall update = {.engine = EngineOf(call),
                                  .call = call,
                                  .request = request,
                                  .response = response,
                                  .shift = environment_.wall_shift.Now(),
                                  .follow_ups = follow_ups_.get(),
                                  .has_guards = EngineOf(call)->Info().level >= kLevelOfGuards};
  update.Begin();
}

}  // namespace holdfast
