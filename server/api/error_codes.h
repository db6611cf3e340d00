// Tells the status codes in an error message from its other numbers: ids, counts, durations, ports,
// addresses and times. The words around a number decide.
//
// Stored tasks select jobs by the result, so it must not change. Other rules need another kind of
// group id: see ErrorGroup.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_ERROR_CODES_H_
#define HOLDFAST_SERVER_API_ERROR_CODES_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace holdfast {

// The length of the code at `position`, or 0. Knows the codes of HTTP, SMTP, gRPC, curl and SQL,
// errno, exit codes and signals. REQUIRES: a word that contains a digit begins at `position`.
size_t StatusCodeLength(std::string_view message, size_t position);

// The first code at or after `position`, with its label: "status 503". It may be a name, as in
// "code UNAVAILABLE". Empty: there is none.
std::string FirstStatusCode(std::string_view message, size_t position);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_ERROR_CODES_H_
