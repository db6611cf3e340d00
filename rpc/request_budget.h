// The limit on the memory of parsed requests, for transports that keep no accounts themselves. Its
// last eighth is kept for small requests.
//
// Thread-safety: the budget is thread-safe, and a Share is thread-compatible.
// Ownership: the budget outlives its shares.

#ifndef HOLDFAST_RPC_REQUEST_BUDGET_H_
#define HOLDFAST_RPC_REQUEST_BUDGET_H_

#include <atomic>
#include <cstddef>

namespace holdfast::rpc {

class RequestBudget {
 public:
  // One call's part.
  class Share {
   public:
    explicit Share(RequestBudget* budget) : budget_(budget) {}
    ~Share() {
      if (bytes_ > 0) budget_->used_ -= bytes_;
    }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    // False: there is no room, and nothing was added.
    bool Add(size_t bytes) {
      const size_t kept = bytes > kSmallBytes ? budget_->bytes_max_ / 8 : 0;
      const bool fits = (budget_->used_ += bytes) <= budget_->bytes_max_ - kept;
      if (fits) {
        bytes_ += bytes;
      } else {
        budget_->used_ -= bytes;
      }
      return fits;
    }

   private:
    RequestBudget* const budget_;
    size_t bytes_ = 0;
  };

  explicit RequestBudget(size_t bytes_max) : bytes_max_(bytes_max) {}

 private:
  static constexpr size_t kSmallBytes = 64 << 10;

  const size_t bytes_max_;
  std::atomic<size_t> used_{0};
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_REQUEST_BUDGET_H_
