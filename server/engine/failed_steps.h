// The steps and calls of a job that have failed, and the rows that make them run again.
//
// Bounds: an entry for each name.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_ENGINE_FAILED_STEPS_H_
#define HOLDFAST_SERVER_ENGINE_FAILED_STEPS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/engine/codec/step_codec.h"

namespace holdfast {

class FailedSteps {
 public:
  // Takes the job's next row.
  void Add(const StepView& step);

  // The names that are failed now, in alphabetical order.
  std::vector<std::string> Names() const;
  // The encoded steps that make `name` run again, which are none if it has been reset since it
  // failed. nullopt if it has never failed. "CALL/STEP" resets a failed call, and leaves a reset
  // for the child that inherits its steps.
  std::optional<std::vector<std::string>> ResetsOf(std::string_view name) const;
  // The encoded steps that let another job continue from these rows. They end the open calls, and
  // reset each call that has failed since the handler last went on, unless it cancelled that call.
  std::vector<std::string> StepsForRepeat() const;

 private:
  enum class State : uint8_t { kUndecided, kSucceeded, kFailed };
  struct Named {
    State state = State::kUndecided;
    bool has_failed = false;  // ever
    bool is_open = false;
    bool is_cancelled = false;
    bool is_patch = false;  // a kick may forget it, so that code without the patch can go on
    uint32_t end_row = 0;   // counted from 1; 0: no child has decided it
  };

  void AppendResets(std::string_view name, std::vector<std::string>* steps) const;

  std::map<std::string, Named, std::less<>> names_;
  uint32_t rows_ = 0;
  uint32_t last_action_row_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_FAILED_STEPS_H_
