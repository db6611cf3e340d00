#include "server/engine/routing/multi_reserve_answers.h"

#include <algorithm>
#include <cstddef>
#include <tuple>
#include <utility>

namespace holdfast {
namespace {

// The next grant of one answer.
struct Source {
  ExecuteResult* answer;
  size_t next = 0;

  const Job& job() const { return answer->outcome.grants[next].job; }
  bool done() const { return next == answer->outcome.grants.size(); }
};

bool ComesLater(const Source& a, const Source& b) {
  const auto place = [](const Job& job) { return std::tie(job.priority, job.created, job.id); };
  return place(b.job()) < place(a.job());
}

}  // namespace

ExecuteResult MergeGrants(std::vector<ExecuteResult> answers) {
  ExecuteResult all;
  std::vector<Source> sources;  // a heap, the first to hand out on top
  for (ExecuteResult& answer : answers) {
    if (!answer.outcome.grants.empty()) sources.push_back({&answer});
  }
  std::make_heap(sources.begin(), sources.end(), ComesLater);
  while (!sources.empty()) {
    std::pop_heap(sources.begin(), sources.end(), ComesLater);
    Source& first = sources.back();
    all.outcome.grants.push_back(std::move(first.answer->outcome.grants[first.next]));
    all.payloads.push_back(std::move(first.answer->payloads[first.next]));
    all.times.push_back(first.answer->TimeOf(first.next));
    ++first.next;
    if (first.done()) {
      sources.pop_back();
    } else {
      std::push_heap(sources.begin(), sources.end(), ComesLater);
    }
  }
  if (all.outcome.grants.empty()) all.outcome.code = OutcomeCode::kNothingReady;
  return all;
}

void KeepConfirmed(const ExecuteResult& touched, ExecuteResult* answer) {
  std::vector<Grant>& grants = answer->outcome.grants;
  const auto& items = touched.outcome.items;
  auto from = items.begin();
  size_t kept = 0;
  for (size_t i = 0; i < grants.size(); ++i) {
    const auto item = std::find_if(from, items.end(), [&](const ItemOutcome& candidate) {
      return candidate.job == grants[i].job.id;
    });
    if (item == items.end()) continue;
    from = item + 1;
    const bool valid = item->code == OutcomeCode::kOk && item->state == JobState::kReserved &&
                       item->due > touched.now;
    if (!valid) continue;
    grants[i].job.due = item->due;
    if (kept != i) {
      grants[kept] = std::move(grants[i]);
      answer->payloads[kept] = std::move(answer->payloads[i]);
    }
    ++kept;
  }
  grants.resize(kept);
  answer->payloads.resize(kept);
  answer->now = touched.now;
}

}  // namespace holdfast
