// The calls that a job has made, from its steps (queue/model/workflow.h). A call is *open* from its
// kCall until a kEnd with its name.
//
// Bounds: a name and a queue for each call.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_ENGINE_OPEN_CALLS_H_
#define HOLDFAST_SERVER_ENGINE_OPEN_CALLS_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"

namespace holdfast {

class OpenCalls {
 public:
  struct Call {
    std::string name = {};
    std::string queue = {};
    LogTime time = {};
  };

  // Takes the next page of a StepListQuery. DataLoss if a row is malformed.
  absl::Status Add(const std::vector<std::string>& step_rows);
  // How many it has taken.
  uint32_t rows() const { return rows_; }

  // Oldest first.
  std::vector<Call> Open() const;
  // The open ones, and then the others.
  std::vector<Call> All() const;

 private:
  struct Made {
    uint32_t row = 0;
    LogTime time = {};
    bool is_open = false;
  };
  // By name and queue: after a reset, a name may be used for another queue.
  std::map<std::pair<std::string, std::string>, Made> calls_;
  uint32_t rows_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_OPEN_CALLS_H_
