// The role `endings` of tests/clients/CONTRACT.md.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLIENT_EXAMPLES_CPP_CONFORMANCE_ENDINGS_H_
#define HOLDFAST_CLIENT_EXAMPLES_CPP_CONFORMANCE_ENDINGS_H_

#include <string>

#include "client/worker.h"

namespace holdfast::conformance {

// The worker's options, with its middleware. REQUIRES: the role's variables are set.
Worker::Options EndingsOptions(const std::string& queue);

// The worker's handler.
Verdict ActOutEnding(const WorkItem& item);

}  // namespace holdfast::conformance

#endif  // HOLDFAST_CLIENT_EXAMPLES_CPP_CONFORMANCE_ENDINGS_H_
