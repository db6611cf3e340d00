// The last calls that were sent, with their content and how they ended: what is needed to find out
// why a node ended. And how all calls ended, counted.
//
// Bounds: 500 calls, of each the first 100 messages.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_TESTS_FUZZ_CALL_LOG_H_
#define HOLDFAST_TESTS_FUZZ_CALL_LOG_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "tests/fuzz/api.h"

namespace holdfast::testing {

class CallLog {
 public:
  struct Call {
    absl::Time begin;
    int caller = 0;
    int node = 0;
    const Method* method = nullptr;
    std::vector<std::string> messages = {};  // serialized
    std::string end = "no answer yet";
  };

  explicit CallLog(const Api* api) : api_(api) {}

  std::shared_ptr<Call> Begin(int caller, int node, const Method* method);
  void Sent(Call* call, const std::string& message);
  // `code`: a name of grpc::StatusCode.
  void Ended(Call* call, const std::string& code, const std::string& message);
  // Remembers that a call was answered with an error that says that Holdfast has a defect.
  void ShowsDefect(const Call& call);
  // Counts what the answer says of each job, lease or message.
  void Answered(const google::protobuf::Message& answer);
  // Counts a basic Reserve that was admitted with a previous call and leases.
  void TookOver();

  uint64_t calls() const;
  // How many jobs, leases and messages were taken, and how many refused by themselves.
  uint64_t items_done() const;
  uint64_t items_refused() const;
  uint64_t takeovers() const;

  // The first call of ShowsDefect, as text; "": none.
  std::string defect() const;

  // The last `count` calls, a line each and one for each message.
  std::string Last(size_t count) const;
  // Each method with how its calls ended.
  std::string Summary() const;

 private:
  std::string Describe(const Call& call) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CountItems(const google::protobuf::Message& answer) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Api* const api_;
  const absl::Time begin_ = absl::Now();
  mutable absl::Mutex mutex_;
  std::deque<std::shared_ptr<Call>> last_ ABSL_GUARDED_BY(mutex_);
  // By method, then by status code.
  std::map<std::string, std::map<std::string, uint64_t>> ends_ ABSL_GUARDED_BY(mutex_);
  std::string defect_ ABSL_GUARDED_BY(mutex_);
  uint64_t calls_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t items_done_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t items_refused_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t takeovers_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_FUZZ_CALL_LOG_H_
