// Puts the results of a stream's requests into the order in which the requests came, where that
// order is promised: among requests that share a strand.
//
//   strands      1     2     1     2           A result leaves as soon as no earlier request on one
//   requests   a ... b ... c ... d           of its strands is without a result: here b and d may
//   done       no    yes   yes   yes         leave, and c waits for a.
//
// A strand is a queue or a shard. So one that is slow holds up nobody else's results. Keys that
// share a strand by chance are kept in order, too.
//
// Bounds: the caller's: it holds what was begun and has not left. Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_RESULT_ORDER_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_RESULT_ORDER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"

namespace holdfast {

// A set of strands, one bit each.
using Strands = uint64_t;
inline constexpr Strands kAllStrands = ~Strands{0};
constexpr Strands StrandOf(uint64_t key) { return Strands{1} << (key % 64); }

template <class Result>
class ResultOrder {
 public:
  // The number of a request, in the order in which they came.
  uint64_t Begin(Strands strands) {
    requests_.push_back({.strands = strands});
    return first_ + requests_.size() - 1;
  }

  // The request has its result. Appends to `out` all results that may leave now.
  // REQUIRES: once for each number.
  void Finish(uint64_t number, Result&& result, std::vector<Result>* out) {
    Request& request = requests_.at(number - first_);
    CHECK(!request.done);
    if (number == first_ && held_back_ == 0 && left_ == 0) {
      out->push_back(std::move(result));
      requests_.pop_front();
      ++first_;
      return;
    }
    request.done = true;
    request.result = std::move(result);
    ++held_back_;
    Release(out);
  }

  // Requests whose results have not left.
  size_t size() const { return requests_.size() - left_; }

 private:
  struct Request {
    Strands strands = 0;
    bool done = false;
    std::optional<Result> result = {};  // done and empty: it has left
  };

  void Release(std::vector<Result>* out) {
    Strands blocked = 0;
    for (Request& request : requests_) {
      if (held_back_ == 0 || blocked == kAllStrands) break;
      if (request.done && !request.result.has_value()) continue;
      if (!request.done || (request.strands & blocked) != 0) {
        blocked |= request.strands;
        continue;
      }
      out->push_back(*std::move(request.result));
      request.result.reset();
      --held_back_;
      ++left_;
    }
    while (!requests_.empty() && requests_.front().done && !requests_.front().result.has_value()) {
      requests_.pop_front();
      ++first_;
      --left_;
    }
  }

  std::deque<Request> requests_;
  uint64_t first_ = 0;    // the number of requests_[0]
  size_t held_back_ = 0;  // of requests_: done, and waiting for earlier ones
  size_t left_ = 0;       // of requests_: behind one that has not left
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_RESULT_ORDER_H_
