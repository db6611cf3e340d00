// Addresses for servers that must know one another's before any of them has started.

#ifndef HOLDFAST_BASE_TESTING_FREE_ADDRESS_H_
#define HOLDFAST_BASE_TESTING_FREE_ADDRESS_H_

#include <cstddef>
#include <string>

namespace holdfast {

inline constexpr size_t kFreeAddressesHeld = 256;

// Reserves a port on loopback, and returns HOST:PORT. Thread-safe.
//
// The reservation is a socket that is bound but does not listen, so the kernel gives the port to
// nobody else. A server that sets SO_REUSEADDR can listen there, as often as it restarts. The
// process holds its last kFreeAddressesHeld reservations.
std::string FreeAddress();

}  // namespace holdfast

#endif  // HOLDFAST_BASE_TESTING_FREE_ADDRESS_H_
