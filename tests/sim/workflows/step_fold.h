// A job's steps, folded as the libraries do it. The first value, end or sleep decides a name, and a
// reset forgets it.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_STEP_FOLD_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_STEP_FOLD_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/types.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast::sim {

class StepFold {
 public:
  struct Decision {
    bool has_failed = false;
    uint64_t value = 0;
    JobId child = {};
  };

  void Add(const StepView& step);
  uint32_t rows() const { return rows_; }
  // nullptr: the name is not decided.
  const Decision* Find(const std::string& name) const;
  // The calls that have no end.
  const std::set<std::string>& open() const { return open_; }

 private:
  uint32_t rows_ = 0;
  std::map<std::string, Decision> decided_;
  std::set<std::string> open_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_STEP_FOLD_H_
