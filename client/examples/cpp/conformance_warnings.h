// The role `warn` of tests/clients/CONTRACT.md.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_CLIENT_EXAMPLES_CPP_CONFORMANCE_WARNINGS_H_
#define HOLDFAST_CLIENT_EXAMPLES_CPP_CONFORMANCE_WARNINGS_H_

#include "client/client.h"

namespace holdfast::conformance {

// Carries out the lines of standard input, and returns the program's exit code.
int ProvokeWarnings(Client& client);

}  // namespace holdfast::conformance

#endif  // HOLDFAST_CLIENT_EXAMPLES_CPP_CONFORMANCE_WARNINGS_H_
