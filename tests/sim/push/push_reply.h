// A model receiver's response to one request.
//
// A plain value.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PUSH_REPLY_H_
#define HOLDFAST_TESTS_SIM_PUSH_PUSH_REPLY_H_

#include "server/services/push/push_sender.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

struct PushReply {
  SimTime after{0};  // at most the timeout
  PushAnswer answer = {};
};

inline PushReply TimeoutOf(const PushAttempt& attempt) {
  return {SimTime(attempt.settings->timeout.micros()), {.text = "no answer in time"}};
}

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PUSH_REPLY_H_
