// Remembers when a leader committed its entries, so that a replica's lag can be given as a time.
//
// The leader samples its commit index at each tick. An entry counts as committed at the sample
// before the first one that covers it, so an age is never too low.
//
// Bounds: 64 samples. The older ones are merged, which only raises their ages.
// Thread-safety: thread-compatible. All times are monotonic.

#ifndef HOLDFAST_REPLICATION_NODE_COMMIT_AGES_H_
#define HOLDFAST_REPLICATION_NODE_COMMIT_AGES_H_

#include <cstdint>
#include <vector>

#include "base/types.h"

namespace holdfast {

class CommitAges {
 public:
  // `first`: the first entry of the term. Earlier entries count as committed with it.
  CommitAges(LogIndex first, int64_t now_micros)
      : samples_{{first, now_micros}}, sampled_micros_(now_micros) {}

  void Sample(LogIndex commit, int64_t now_micros);

  // No entry after `match` was committed before this time.
  int64_t LackedSince(LogIndex match) const;
  // No later entry was committed before `at_micros`. `commit`: the present commit index.
  LogIndex CommittedBy(int64_t at_micros, LogIndex commit) const;

 private:
  // The entries after those of the previous span.
  struct Span {
    LogIndex last;
    int64_t begin_micros = 0;
  };

  std::vector<Span> samples_;  // ascending, and never empty
  int64_t sampled_micros_;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_COMMIT_AGES_H_
