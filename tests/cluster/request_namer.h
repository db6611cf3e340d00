// Gives request ids to the calls of one client. Half of them are in the client's slot.
//
// Thread-safety: thread-compatible. Ownership: the shared state outlives it.

#ifndef HOLDFAST_TESTS_CLUSTER_REQUEST_NAMER_H_
#define HOLDFAST_TESTS_CLUSTER_REQUEST_NAMER_H_

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

class RequestNamer {
 public:
  explicit RequestNamer(SharedState* shared) : shared_(shared) {}

  // REQUIRES: no request that it named before will be sent again.
  template <class Request>
  void Name(Prng* random, Request* request) {
    const uint64_t number = shared_->next_request.fetch_add(1);
    const std::string name = absl::StrCat(shared_->request_prefix, number);
    if (random->Chance(1, 2)) return request->set_request_id(name);
    if (slot_.empty()) slot_ = name;
    request->set_request_id(absl::StrCat(slot_, "/", number));
    request->set_request_id_in_slot(true);
  }

 private:
  SharedState* const shared_;
  std::string slot_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_REQUEST_NAMER_H_
