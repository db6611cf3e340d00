#include "server/net/tls/system_roots.h"

#include <cstdlib>
#include <fstream>
#include <string>

namespace holdfast {
namespace {

constexpr const char* kSystemRootFiles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch, Alpine
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, RHEL, Amazon Linux
    "/etc/pki/tls/certs/ca-bundle.crt",                   // their older versions
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem",                                  // Alpine
    "/usr/share/grpc/roots.pem",                          // gRPC's last resort
};

std::string FindSystemBundle() {
  for (const char* const path : kSystemRootFiles) {
    if (std::ifstream(path).peek() != std::ifstream::traits_type::eof()) return path;
  }
  return "";
}

}  // namespace

SystemRootPaths FindSystemRoots() {
  SystemRootPaths paths = {.bundle = FindSystemBundle()};
  if (const char* const file = std::getenv("SSL_CERT_FILE")) paths.file = file;
  if (const char* const folders = std::getenv("SSL_CERT_DIR")) paths.folders = folders;
  if (paths.file.empty()) paths.file = paths.bundle;
  if (paths.file.empty() && paths.folders.empty()) paths.folders = "/etc/ssl/certs";
  return paths;
}

}  // namespace holdfast
