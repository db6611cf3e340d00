// A client that outlasts any single fault: it repeats a call for about a minute, and leaves a node
// that stays silent for a few seconds.
//
// A repeat is a new call, so a request must have a request_id or be harmless to repeat.
//
// Thread-safety: thread-safe. Ownership: the stop signal outlives it.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_PATIENT_CLIENT_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_PATIENT_CLIENT_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/status.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

class PatientClient {
 public:
  // It gives up sooner once `stop` is set. `secret`: a token's, or empty.
  PatientClient(const std::vector<std::string>& addresses, const StopSignal* stop,
                const std::string& secret = "")
      : client_({.endpoint = absl::StrJoin(addresses, ","),
                 .timeout = absl::Seconds(5),
                 .credentials = {.token = secret},
                 .accept = "token_protects_nothing,work_queue_becomes_topic"}),
        stop_(*stop) {}

  // Like Client::Call.
  template <class Method, class Request>
  auto Call(Method method, const Request& request) {
    return Repeat([&] { return client_.Call(method, request); });
  }
  template <class Response, class Request>
  absl::StatusOr<Response> CallPath(const std::string& path, const Request& request) {
    return Repeat([&] { return client_.Call<Response>(path, request); });
  }

 private:
  static constexpr int kTriesMax = 12;
  static constexpr int kTriesAfterStopMax = 4;

  template <class Try>
  auto Repeat(const Try& try_once) {
    for (int tries = 1;; ++tries) {
      auto answer = try_once();
      const bool may_work = IsPassing(answer.status()) || absl::IsDeadlineExceeded(answer.status());
      if (!may_work || tries >= (stop_.IsSet() ? kTriesAfterStopMax : kTriesMax)) return answer;
    }
  }

  holdfast::Client client_;
  const StopSignal& stop_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_PATIENT_CLIENT_H_
