// Admission control: how many commands and bytes may be in flight in this node, from a
// frontend's submission to its answer. Beyond that a command is refused at once, so that memory
// is bounded and a client learns of overload while its request is still cheap.
//
// The limits are shared as fair_share.h says. Users are counted in kAccounts accounts by a hash, so
// one in kAccounts is refused together with a given heavy user.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SHARD_ADMISSION_H_
#define HOLDFAST_SERVER_SHARD_ADMISSION_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "server/shard/fair_share.h"

namespace holdfast {

class Admission {
 public:
  static constexpr size_t kAccounts = 1021;  // a prime: the same hash selects the shard

  // Whom a command counts for, such as its queue.
  struct User {
    uint64_t hash;
  };
  struct Limits {
    int64_t commands_max = 100'000;
    int64_t bytes_max = 128 << 20;
  };

  // What one command holds while it is in flight; gives it back when it goes.
  class Permit {
   public:
    Permit() = default;
    Permit(Admission* admission, int64_t bytes, User user)
        : admission_(admission), bytes_(bytes), user_(user) {}
    Permit(Permit&& o) noexcept
        : admission_(std::exchange(o.admission_, nullptr)), bytes_(o.bytes_), user_(o.user_) {}
    Permit& operator=(Permit&& o) noexcept {
      std::swap(admission_, o.admission_);
      std::swap(bytes_, o.bytes_);
      std::swap(user_, o.user_);
      return *this;
    }
    ~Permit() {
      if (admission_ != nullptr) admission_->Release(bytes_, user_);
    }
    explicit operator bool() const { return admission_ != nullptr; }

   private:
    Admission* admission_ = nullptr;
    int64_t bytes_ = 0;
    User user_ = {0};
  };

  explicit Admission(const Limits& limits) : limits_(limits) {}

  // An empty permit: a limit is reached, the command must be refused.
  Permit Admit(int64_t bytes, User user = {0}) {
    Account& own = accounts_[user.hash % kAccounts];
    const ShareUse count = {.total = Add(&commands_, 1), .own = Add(&own.commands, 1)};
    const ShareUse size = {.total = Add(&bytes_, bytes), .own = Add(&own.bytes, bytes)};
    Permit permit(this, bytes, user);
    if (!IsFairShare(count, limits_.commands_max)) return Permit();
    // A command that is alone is taken whatever its size.
    if (size.total > bytes && !IsFairShare(size, limits_.bytes_max)) return Permit();
    return permit;
  }
  int64_t commands() const { return commands_.load(std::memory_order_relaxed); }
  int64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

 private:
  struct Account {
    std::atomic<int64_t> commands{0};
    std::atomic<int64_t> bytes{0};
  };

  static int64_t Add(std::atomic<int64_t>* sum, int64_t amount) {
    return sum->fetch_add(amount, std::memory_order_relaxed) + amount;
  }
  void Release(int64_t bytes, User user) {
    Account& own = accounts_[user.hash % kAccounts];
    Add(&own.commands, -1);
    Add(&own.bytes, -bytes);
    Add(&bytes_, -bytes);
    Add(&commands_, -1);
  }

  const Limits limits_;
  std::atomic<int64_t> commands_{0};
  std::atomic<int64_t> bytes_{0};
  std::array<Account, kAccounts> accounts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SHARD_ADMISSION_H_
