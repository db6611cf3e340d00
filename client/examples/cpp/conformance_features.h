// The roles `serve` and `drive` of tests/clients/CONTRACT.md.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLIENT_EXAMPLES_CPP_CONFORMANCE_FEATURES_H_
#define HOLDFAST_CLIENT_EXAMPLES_CPP_CONFORMANCE_FEATURES_H_

#include <functional>
#include <string>

#include "client/client.h"
#include "client/worker.h"

namespace holdfast::conformance {

// The handler and the middleware of `serve`.
Verdict Serve(const WorkItem& item);
Verdict Surround(const WorkItem& item, const std::function<Verdict()>& next);

// Executes the commands on standard input, and returns the exit code.
int Drive(Client& client, const std::string& queue);

}  // namespace holdfast::conformance

#endif  // HOLDFAST_CLIENT_EXAMPLES_CPP_CONFORMANCE_FEATURES_H_
