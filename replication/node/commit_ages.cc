#include "replication/node/commit_ages.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

namespace holdfast {

void CommitAges::Sample(LogIndex commit, int64_t now_micros) {
  constexpr size_t kSamplesMax = 64;
  const int64_t before = std::exchange(sampled_micros_, now_micros);
  if (commit <= samples_.back().last) return;
  if (samples_.size() == kSamplesMax) {
    for (size_t i = 0; i < kSamplesMax / 4; ++i) {
      samples_[i] = {samples_[2 * i + 1].last, samples_[2 * i].begin_micros};
    }
    samples_.erase(samples_.begin() + kSamplesMax / 4, samples_.begin() + kSamplesMax / 2);
  }
  samples_.push_back({commit, before});
}

int64_t CommitAges::LackedSince(LogIndex match) const {
  const auto lacked = std::ranges::upper_bound(samples_, match, {}, &Span::last);
  return lacked == samples_.end() ? sampled_micros_ : lacked->begin_micros;
}

LogIndex CommitAges::CommittedBy(int64_t at_micros, LogIndex commit) const {
  if (at_micros > sampled_micros_) return std::max(commit, samples_.front().last);
  const auto later = std::ranges::lower_bound(samples_, at_micros, {}, &Span::begin_micros);
  return later == samples_.begin() ? later->last : std::prev(later)->last;
}

}  // namespace holdfast
