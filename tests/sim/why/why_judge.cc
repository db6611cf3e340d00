#include "tests/sim/why/why_judge.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "queue/model/job.h"
#include "server/engine/engine.h"
#include "tests/sim/schedule.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kWhyTimeout{1'000'000};

std::string NamesOfKinds(const WaitModel::Kinds& kinds) {
  std::string text;
  for (const WaitKind kind : kinds) {
    absl::StrAppend(&text, text.empty() ? "" : " or ", std::string(NameOf(kind)));
  }
  return text;
}

}  // namespace

std::vector<WaitCause> AllCausesOf(const WaitFacts& facts) {
  return CausesOf(facts, [](std::string_view) { return true; });
}

std::string DescribeCauses(const WaitFacts& facts) {
  std::string text = SummaryOf(facts, [](std::string_view) { return true; }) + ":";
  for (const WaitCause& cause : AllCausesOf(facts)) {
    absl::StrAppend(&text, " ", std::string(NameOf(cause.kind)), " (", cause.message, ")");
  }
  return text;
}

void WhyJudge::AskAboutOne(uint64_t choice) {
  const auto& jobs = model_.jobs();
  if (jobs.empty()) return;
  const auto place = static_cast<std::ptrdiff_t>(choice % jobs.size());
  Ask(std::next(jobs.begin(), place)->second, Replicas::kAny, nullptr);
}

void WhyJudge::AskAboutAll(Replicas replicas, const OnFacts& on_facts) {
  for (const auto& [id, job] : model_.jobs()) Ask(job, replicas, on_facts);
}

void WhyJudge::Ask(const WaitModel::Entry& job, Replicas replicas, const OnFacts& on_facts) {
  Engine* const engine = around_.engine_at(kLeaderSlot);
  if (engine == nullptr) return;
  const bool is_reserved = job.row.state == JobState::kReserved;
  const auto question = std::make_shared<Question>(
      Question{.job = job,
               .version = model_.VersionOf(job),
               .asked = job.machine->now(),
               .workers = workers_(job.queue, is_reserved ? job.row.id : JobId()),
               .replicas = replicas,
               .on_facts = on_facts});
  ++pending_;
  const auto end = [this, is_over = std::make_shared<bool>(false)] {
    if (!std::exchange(*is_over, true)) --pending_;
  };
  around_.timeline->After(kWhyTimeout, end);
  const auto ask_workers = [question](const std::string&, JobId,
                                      const std::function<void(WorkerFacts)>& done) {
    done(question->workers);
  };
  ReadWaitFacts({.engine = engine, .ask_workers = ask_workers}, {.job = job.row.id},
                [this, question, end](const WaitFacts& facts) {
                  if (facts.status.ok() && model_.VersionOf(question->job) == question->version) {
                    Judge(*question, facts);
                  }
                  end();
                });
}

void WhyJudge::Judge(const Question& question, const WaitFacts& facts) const {
  const bool is_outbox_entry = IsOutboxEntry(question.job.row);
  // The read of an outbox entry may fail without failing the call.
  if (is_outbox_entry && question.replicas == Replicas::kAny && !HasSubject(facts)) return;
  if (!HasSubject(facts) || AllCausesOf(facts).empty()) {
    return around_.checker->Fail("each wait has a cause",
                                 absl::StrCat("job ", facts.subject.job.value()));
  }
  if (is_outbox_entry && question.replicas == Replicas::kAny) return;
  WaitModel::Kinds given;
  for (const WaitCause& cause : AllCausesOf(facts)) given.insert(cause.kind);
  // It comes from the counters of any job in the queue, which the model's versions do not cover.
  given.erase(WaitKind::kJobReturns);
  const WaitModel::Verdict verdict =
      model_.Explain(question.job, question.workers,
                     {question.asked, std::max(facts.now, question.job.machine->now())});
  if (!std::ranges::includes(verdict.allowed, given)) {
    return around_.checker->Fail("why names only true causes",
                                 DescribeCauses(facts) + ", not " + NamesOfKinds(verdict.allowed));
  }
  for (const WaitModel::Kinds& one_of : verdict.required) {
    if (std::ranges::find_first_of(given, one_of) != given.end()) continue;
    return around_.checker->Fail("why names every cause",
                                 DescribeCauses(facts) + ", without " + NamesOfKinds(one_of));
  }
  ++around_.stats->explained_waits;
  if (question.on_facts != nullptr) question.on_facts(facts);
}

}  // namespace holdfast::sim
