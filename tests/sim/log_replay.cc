#include "tests/sim/log_replay.h"

#include <string_view>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "queue/model/change_sink.h"
#include "queue/model/group_record.h"
#include "queue/model/records.h"

namespace holdfast::sim {
namespace {

class JobChangeCollector final : public ChangeSink {
 public:
  JobChangeCollector(const Machine* machine, AppliedCommand* out) : machine_(machine), out_(out) {}

  void JobChanged(JobId id, const JobPlaces* /*before*/, const Job* after) override {
    const QueueRecord* const queue = after == nullptr ? nullptr : machine_->FindQueue(after->queue);
    out_->jobs.push_back({.id = id,
                          .after = after == nullptr ? std::nullopt : std::optional(*after),
                          .queue = queue == nullptr ? "" : queue->name});
  }
  void FailureChanged(JobId id, uint32_t /*slot*/, const FailureRecord* after) override {
    if (after != nullptr) out_->failures.push_back({.job = id, .record = *after});
  }
  void NoteChanged(JobId id, const JobNote* after) override {
    out_->notes.push_back({id, after == nullptr ? std::nullopt : std::optional(*after)});
  }
  void StepAdded(JobId id, uint32_t /*number*/, const StepRow& row) override {
    out_->steps.push_back({id, row.step});
  }
  void QueueChanged(QueueId, const QueueRecord*) override {}
  void DedupChanged(QueueId, std::string_view, const DedupRecord*, const DedupRecord*) override {}
  void GroupChanged(const GroupRecord&, const GroupPlaces*, bool) override {}
  void RowChanged(const SmallRowKey&, const SmallRow*) override {}

 private:
  const Machine* const machine_;
  AppliedCommand* const out_;
};

}  // namespace

std::string Describe(const AppliedCommand& command) {
  const Outcome& outcome = command.outcome;
  std::string text =
      absl::StrCat("shard ", command.shard.value(), " commits entry ", command.index.value(),
                   ": command of kind ", command.decoded.command.body.index() + 1, ", code ",
                   static_cast<int>(outcome.code), ", count ", outcome.number.Text(),
                   outcome.replayed ? ", replayed" : "");
  for (const AppliedCommand::JobChange& job : command.jobs) {
    absl::StrAppend(&text, "; job ", job.id.value());
    if (job.after.has_value()) {
      absl::StrAppend(&text, " in state ", static_cast<int>(job.after->state), " of ", job.queue);
    } else {
      text += " is gone";
    }
  }
  return text;
}

bool LogReplay::Apply(const raft::Entry& entry,
                      absl::FunctionRef<void(const AppliedCommand&)> visit) {
  if (entry.index <= applied_.index) return false;
  CHECK_EQ(entry.index, Next(applied_.index));
  if (entry.term != applied_.term) joiner_.Drop();
  applied_ = {entry.term, entry.index};
  if (entry.type != raft::EntryType::kCommands) return true;
  EntryBuffer bytes = entry.data;
  absl::StatusOr<EntryReader> reader = EntryReader::Open(*bytes);
  CHECK(reader.ok());
  if (const std::optional<CommandPart> part = reader->part()) {
    bytes = joiner_.Add(reader->log_time(), *part).value();
    if (bytes == nullptr) return true;
    reader = EntryReader::Open(*bytes);
    CHECK(reader.ok());
  }
  while (!reader->done()) {
    AppliedCommand applied{.shard = shard_, .index = entry.index, .now = reader->log_time()};
    CHECK(reader->Next(&applied.decoded).ok());
    CHECK(machine_.NeedsOf(applied.decoded.command, applied.now).empty());
    applied.outcome = machine_.Apply(applied.decoded.command, applied.now);
    JobChangeCollector changes(&machine_, &applied);
    machine_.DrainChanges(&changes);
    visit(applied);
  }
  return true;
}

}  // namespace holdfast::sim
