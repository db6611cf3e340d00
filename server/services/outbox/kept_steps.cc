#include "server/services/outbox/kept_steps.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/coding.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/failed_steps.h"
#include "server/engine/step_scan.h"

namespace holdfast {
namespace {

constexpr size_t kCarriedBytesMax = 1 << 20;
// The libraries warn when they find this note.
constexpr std::string_view kStartsOverNote = "child_starts_over";

// Attributes do not count, because the trace context differs in each run.
uint64_t DigestOfChildBody(std::string_view payload) {
  return PayloadDigest(DecodePayload(payload).value_or(PayloadView()).body);
}

// The first steps of a repeated child. `resets`: its failed steps that are to run again. Empty if
// it starts over, as it does after a cleanup.
std::vector<StepRow> InheritSteps(std::string_view kept, const std::vector<std::string>& resets) {
  if (MutantIs(Mutant::kRepeatedChildLosesSteps)) return {};
  std::vector<StepRow> rows;
  FailedSteps failed;
  ByteReader in(kept);
  for (std::string_view row; in.remaining() > 0 && in.Bytes(&row);) {
    const absl::StatusOr<StepView> step = DecodeStepRow(row);
    if (!step.ok() || step->kind == StepKind::kOnAbort) return {};
    failed.Add(*step);
    rows.push_back({.time = step->time, .step = std::string(StepOfRow(row))});
  }
  const auto append = [&](std::vector<std::string> steps) {
    for (std::string& step : steps) {
      failed.Add(DecodeStep(step).value());
      rows.push_back({.time = rows.back().time, .step = std::move(step)});
    }
  };
  append(failed.StepsForRepeat());
  for (const std::string& name : resets) {
    append(failed.ResetsOf(name).value_or(std::vector<std::string>()));
  }
  if (rows.size() > kArrivedStepRowsMax) rows.clear();
  return rows;
}

// What a parent's steps say about its children that are not done.
class KeptByParent {
 public:
  explicit KeptByParent(JobId parent = {}) : parent_(parent) {}
  JobId parent() const { return parent_; }
  void SetParentRow(const Job& job) {
    kicks_ = job.kicks;
    created_ = job.created;
  }

  absl::Status Add(const std::vector<std::string>& rows) {
    for (const std::string& row : rows) {
      ASSIGN_OR_RETURN(const StepView step, DecodeStepRow(row));
      if (step.kind == StepKind::kReset) NoteReset(step.name);
      if (step.kind != StepKind::kCall && step.kind != StepKind::kEnd) continue;
      Child& child = children_[ChildKey(parent_, step.name)];
      // Another queue has another handler.
      if (step.kind == StepKind::kCall && child.queue != step.queue) {
        child = {.queue = std::string(step.queue)};
      }
      if (step.kind != StepKind::kEnd) continue;
      // A call that was open when this job failed has an end that names no child.
      if (step.child == JobId()) continue;
      child.kept = step.kept.value_or("");
      child.ended = step.time;
      child.resets.clear();
    }
    return absl::OkStatus();
  }

  std::vector<StepRow> StepsOf(const AddressedJob& repeat) const {
    const auto found = children_.find(repeat.spec.dedup_key);
    if (found == children_.end()) return {};
    const Child& child = found->second;
    ByteReader in(child.kept);
    uint64_t digest = 0;
    std::string_view kept;
    uint32_t kicks = 0;
    if (!in.Fixed64(&digest) || in.remaining() < sizeof(kicks) ||
        !in.Skip(in.remaining() - sizeof(kicks), &kept) || !in.Fixed32(&kicks)) {
      return {};
    }
    // An end that precedes its job was inherited, which also takes a kick.
    if (kicks == kicks_ && child.ended > created_) return {};
    std::vector<StepRow> rows = InheritSteps(kept, child.resets);
    if (rows.empty() || digest == DigestOfChildBody(repeat.payload)) return rows;
    return {StepRow{.time = rows.back().time,
                    .step = EncodeStep({.kind = StepKind::kNote, .name = kStartsOverNote})}};
  }

 private:
  struct Child {
    std::string queue = {};
    std::string kept = {};
    LogTime ended = {};
    std::vector<std::string> resets = {};
  };

  void NoteReset(std::string_view name) {
    for (size_t slash = name.find('/'); slash != std::string_view::npos;
         slash = name.find('/', slash + 1)) {
      const auto found = children_.find(ChildKey(parent_, name.substr(0, slash)));
      if (found != children_.end()) found->second.resets.emplace_back(name.substr(slash + 1));
    }
  }

  JobId parent_;
  uint32_t kicks_ = 0;
  LogTime created_;
  std::map<std::string, Child, std::less<>> children_;  // by ChildKey
};

struct CarriedRead {
  Engine* engine = nullptr;
  Executor* loop = nullptr;
  JobListResult page = {};
  CarriedStepsDone done = nullptr;
  std::vector<CarriedSteps> steps = {};  // of the first entries
  size_t bytes = 0;
  KeptByParent last_parent = KeptByParent();
};

void ContinueCarriedRead(const std::shared_ptr<CarriedRead>& read);

void ScanForCarriedRead(const std::shared_ptr<CarriedRead>& read, JobId job,
                        decltype(StepScan::take) take) {
  ScanSteps({.engine = read->engine,
             .loop = read->loop,
             .query = {.job = job, .stale = true, .with_outbox_entry = true},
             .take = std::move(take),
             .done = [read](const absl::Status& status, const Job* row) {
               if (row != nullptr && row->id == read->last_parent.parent()) {
                 read->last_parent.SetParentRow(*row);
               }
               read->page.status = status;
               ContinueCarriedRead(read);
             }});
}

void ContinueCarriedRead(const std::shared_ptr<CarriedRead>& read) {
  JobListResult& page = read->page;
  while (page.status.ok() && read->steps.size() < page.jobs.size() &&
         read->bytes < kCarriedBytesMax) {
    const JobView& entry = page.jobs[read->steps.size()];
    if (!MayCarrySteps(entry.job)) {
      read->steps.emplace_back();
    } else if (entry.job.travel == Travel::kResult) {
      std::string* const kept = &read->steps.emplace_back().kept.emplace();
      if (entry.job.kin.step_bytes > kKeptStepBytesMax) continue;
      read->bytes += entry.job.kin.step_bytes;
      PutFixed64(kept, DigestOfChildBody(entry.payload.bytes));
      return ScanForCarriedRead(read, entry.job.id, [kept](const std::vector<std::string>& rows) {
        for (const std::string& row : rows) PutBytes(kept, row);
        return absl::OkStatus();
      });
    } else {
      const absl::StatusOr<AddressedJob> child = DecodeAddressedJob(entry.payload.bytes);
      page.status = child.status();
      if (!child.ok()) break;
      KeptByParent* const known = &read->last_parent;
      if (const JobId parent = ParentInKey(child->spec.dedup_key); parent != known->parent()) {
        *known = KeptByParent(parent);
        return ScanForCarriedRead(read, parent,
                                  [known](const auto& rows) { return known->Add(rows); });
      }
      read->steps.push_back({.inherited = known->StepsOf(*child)});
      read->bytes += read->steps.back().bytes();
    }
  }
  page.jobs.resize(read->steps.size());
  read->done(std::move(page), std::move(read->steps));
}

}  // namespace

size_t CarriedSteps::bytes() const {
  size_t sum = kept.has_value() ? kept->size() : 0;
  for (const StepRow& row : inherited) sum += CountedBytesOfStep(row.step);
  return sum;
}

bool MayCarrySteps(const Job& entry) {
  if (entry.travel == Travel::kFollowUp) return entry.flow.has_kept_steps != 0;
  return entry.travel == Travel::kResult && entry.ending != Ending::kDone && entry.kin.steps != 0;
}

void ReadCarriedSteps(Engine* engine, Executor* loop, JobListResult page, CarriedStepsDone done) {
  ContinueCarriedRead(std::make_shared<CarriedRead>(CarriedRead{
      .engine = engine, .loop = loop, .page = std::move(page), .done = std::move(done)}));
}

}  // namespace holdfast
