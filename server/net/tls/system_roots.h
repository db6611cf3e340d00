// Finds the CAs that the machine trusts. The static OpenSSL knows only Debian's place for them.
//
// Thread-safety: a function without state, which reads the environment.

#ifndef HOLDFAST_SERVER_NET_TLS_SYSTEM_ROOTS_H_
#define HOLDFAST_SERVER_NET_TLS_SYSTEM_ROOTS_H_

#include <string>

namespace holdfast {

// Each is empty if there is none. Paths from the environment may not exist.
struct SystemRootPaths {
  std::string bundle = {};   // the distribution's PEM file
  std::string file = {};     // SSL_CERT_FILE, or else `bundle`
  std::string folders = {};  // SSL_CERT_DIR, with colons between; or /etc/ssl/certs if no `file`
};

SystemRootPaths FindSystemRoots();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_SYSTEM_ROOTS_H_
