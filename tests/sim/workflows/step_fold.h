// A job's steps, folded as the libraries do it. The first row with an outcome decides a name, and a
// reset forgets it.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_STEP_FOLD_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_STEP_FOLD_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/types.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast::sim {

// The name of every message, and of the winner of a race that received one.
inline constexpr char kMailName[] = "mail";

class StepFold {
 public:
  struct Decision {
    bool has_failed = false;
    uint64_t value = 0;
    JobId child = {};
    std::string winner = {};  // of a choice, whose result is "VALUE WINNER"
  };

  void Add(const StepView& step);
  uint32_t rows() const { return rows_; }
  // nullptr: the name is not decided.
  const Decision* Find(const std::string& name) const;
  // Never(): the timer has not begun.
  LogTime DueOf(const std::string& timer) const;
  // The last child that ended under this name, even before a reset. 0: none.
  JobId LastChildOf(const std::string& call) const;
  // The calls that have no end.
  const std::set<std::string>& open() const { return open_; }
  const std::set<std::string>& cancelled() const { return cancelled_; }
  // The data of the messages that no choice has taken, oldest first.
  const std::vector<uint64_t>& unread() const { return unread_; }
  bool has_restarted() const { return has_restarted_; }
  bool has_cleanup() const { return has_cleanup_; }

 private:
  void Decide(const std::string& name, const StepView& step);

  uint32_t rows_ = 0;
  std::map<std::string, Decision> decided_;
  std::map<std::string, LogTime> timers_;
  std::map<std::string, JobId> last_children_;
  std::set<std::string> open_;
  std::set<std::string> cancelled_;
  std::vector<uint64_t> unread_;
  bool has_restarted_ = false;
  bool has_cleanup_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_STEP_FOLD_H_
