// One client of the fuzzed nodes: makes one call after the other, of any method, until its pacer
// stops it.

#ifndef HOLDFAST_TESTS_FUZZ_CALLER_H_
#define HOLDFAST_TESTS_FUZZ_CALLER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/prng.h"
#include "tests/fuzz/api.h"
#include "tests/fuzz/call_log.h"
#include "tests/fuzz/cluster_guard.h"
#include "tests/fuzz/conversation.h"
#include "tests/fuzz/message_maker.h"
#include "tests/fuzz/nodes.h"
#include "tests/fuzz/pacer.h"
#include "tests/fuzz/seen_values.h"

namespace holdfast::testing {

// What the callers of a run share. All of it is thread-safe.
struct SharedByCallers {
  const Api* api = nullptr;
  const Nodes* nodes = nullptr;
  const ClusterGuard* guard = nullptr;
  Pacer* pacer = nullptr;
  SeenValues* seen = nullptr;
  CallLog* log = nullptr;
};

// Thread-safety: thread-compatible.
class Caller {
 public:
  Caller(const SharedByCallers& shared, int number, uint64_t seed);

  void Run();

 private:
  void MakeCall(const Method& method);
  // Half-closes, cancels or leaves it to the deadline.
  void End(const Method& method, Conversation* call);
  // The next message of a call; "" if the guard does not let any through.
  std::string NextMessage(const Method& method, int position);
  void Learn(const Method& method, const std::string& answer);

  const SharedByCallers shared_;
  const int number_;
  Prng prng_;
  MessageMaker maker_;
  std::vector<const Method*> methods_;  // often used ones several times
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_FUZZ_CALLER_H_
