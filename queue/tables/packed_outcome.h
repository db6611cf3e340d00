// The items and grants of an outcome, in little memory.
//
// Each is a row of 64-bit words, and is kept as its difference from the row before it. Equal
// differences are kept once. So the items of a bulk enqueue take a few bytes in all, and a grant
// about 20. The bytes never leave the process, so they are no stored format.
//
// Thread-safety: immutable.

#ifndef HOLDFAST_QUEUE_TABLES_PACKED_OUTCOME_H_
#define HOLDFAST_QUEUE_TABLES_PACKED_OUTCOME_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "queue/model/outcome.h"

namespace holdfast {

class PackedOutcome {
 public:
  explicit PackedOutcome(const Outcome& outcome);

  // Sets the items and grants. REQUIRES: the outcome has none.
  void Unpack(Outcome* outcome) const;
  // WeightOf the outcome.
  uint64_t weight() const { return weight_; }
  size_t bytes() const { return bytes_.size(); }

 private:
  std::string bytes_;
  uint64_t weight_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_PACKED_OUTCOME_H_
