#include "server/engine/shard/leader_work.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/feature_level.h"

namespace holdfast {

void LeaderWorkHost::Add(LeaderWork* work) {
  CHECK(parts_.loop->IsCurrent());
  CHECK(std::find(works_.begin(), works_.end(), work) == works_.end());
  works_.push_back(work);
  if (in_term_) work->OnLeaderStart();
}

void LeaderWorkHost::Remove(LeaderWork* work) {
  CHECK(parts_.loop->IsCurrent());
  const auto place = std::find(works_.begin(), works_.end(), work);
  CHECK(place != works_.end());
  works_.erase(place);
  if (in_term_) work->OnLeaderStop();
}

void LeaderWorkHost::Submit(Submission submission) const {
  submission.from_peer = true;  // so that the shard never forwards it
  parts_.submit(std::move(submission));
}

void LeaderWorkHost::BeginTerm() {
  EndTerm();
  awaits_level_ = true;
  StartIfDue();
}

void LeaderWorkHost::StartIfDue() {
  if (!awaits_level_) return;
  if (machine().level() < kOldestServedLevel && !MutantIs(Mutant::kServesOldLevel)) return;
  awaits_level_ = false;
  in_term_ = true;
  for (LeaderWork* const work : works_) work->OnLeaderStart();
}

void LeaderWorkHost::EndTerm() {
  awaits_level_ = false;
  if (!std::exchange(in_term_, false)) return;
  for (LeaderWork* const work : works_) work->OnLeaderStop();
}

}  // namespace holdfast
