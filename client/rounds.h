// Lets the threads that make the same kind of call at the same time share one call.
//
// A caller starts a round, which leaves at once while fewer than `alone_max` callers of its key are
// in flight. Otherwise it gathers callers until that number drops, it is full, or `gather_max` has
// passed. The first caller sends the round from its own thread, so there is no background thread.
//
// Invariant: a round leaves only after its last caller has joined it. So its call begins and ends
// within the call of each of them.
// Bounds: a key takes memory only while it has callers.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_CLIENT_ROUNDS_H_
#define HOLDFAST_CLIENT_ROUNDS_H_

#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/check.h"

namespace holdfast {

struct RoundLimits {
  size_t alone_max = 4;
  size_t items_max = 256;
  absl::Duration gather_max = absl::Milliseconds(2);
};

// Result can be made from an absl::Status.
template <class Item, class Result>
class Rounds {
 public:
  // Returns one result for each item, in the same order.
  using Send = absl::FunctionRef<std::vector<Result>(const std::vector<const Item*>&)>;

  explicit Rounds(RoundLimits limits = {}) : limits_(limits) {}

  // Blocks until a call with `item` has ended. All callers of a key must pass an equivalent `send`.
  Result Run(const std::string& key, const Item& item, Send send) {
    mutex_.Lock();
    const auto place = gatherings_.try_emplace(key).first;
    Gathering& gathering = place->second;
    if (gathering.open != nullptr) return Join(&gathering, item);

    const auto round = std::make_shared<Round>();
    round->items.push_back(&item);
    std::promise<void> done;
    ++gathering.rounds;
    if (gathering.in_flight >= limits_.alone_max) {
      round->done = done.get_future().share();
      Gather(&gathering, round);
    }
    gathering.in_flight += round->items.size();
    mutex_.Unlock();

    // Also runs if the thread is cancelled or runs out of memory.
    const absl::Cleanup end = [&] {
      {
        const absl::MutexLock lock(&mutex_);
        gathering.in_flight -= round->items.size();
        if (--gathering.rounds == 0) gatherings_.erase(place);
      }
      done.set_value();
    };
    round->results = send(round->items);
    CHECK_EQ(round->results.size(), round->items.size());
    return std::move(round->results.front());
  }

  // The callers of `key` whose round has not left yet.
  size_t gathered(const std::string& key) const {
    const absl::MutexLock lock(&mutex_);
    const auto place = gatherings_.find(key);
    if (place == gatherings_.end() || place->second.open == nullptr) return 0;
    return place->second.open->items.size();
  }

 private:
  struct Round {
    std::vector<const Item*> items;  // on the stacks of their callers
    std::vector<Result> results;
    std::shared_future<void> done;
  };
  struct Gathering {
    std::shared_ptr<Round> open;  // nullptr: no round gathers callers
    size_t rounds = 0;            // that gather or are in flight
    size_t in_flight = 0;         // callers
  };

  void Gather(Gathering* gathering, const std::shared_ptr<Round>& round)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    gathering->open = round;
    const auto may_leave = [&] {
      return gathering->open != round || gathering->in_flight < limits_.alone_max;
    };
    mutex_.AwaitWithTimeout(absl::Condition(&may_leave), limits_.gather_max);
    if (gathering->open == round) gathering->open = nullptr;
  }

  Result Join(Gathering* gathering, const Item& item) ABSL_UNLOCK_FUNCTION(mutex_) {
    const std::shared_ptr<Round> round = gathering->open;
    const size_t index = round->items.size();
    round->items.push_back(&item);
    if (round->items.size() >= limits_.items_max) gathering->open = nullptr;
    mutex_.Unlock();
    // A future wakes all its waiters with one system call.
    round->done.wait();
    if (round->results.empty())
      return Result(absl::UnknownError("the thread that sent this call was interrupted"));
    return std::move(round->results[index]);
  }

  const RoundLimits limits_;
  mutable absl::Mutex mutex_;
  std::map<std::string, Gathering> gatherings_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_ROUNDS_H_
