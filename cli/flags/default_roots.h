// The CAs that commands trust without --ca: the system's, and also those in SSL_CERT_FILE and
// SSL_CERT_DIR. gRPC's own variables, such as GRPC_DEFAULT_SSL_ROOTS_FILE_PATH, replace them all.
//
// Thread-safety: call it before any thread opens a channel with TLS.

#ifndef HOLDFAST_CLI_FLAGS_DEFAULT_ROOTS_H_
#define HOLDFAST_CLI_FLAGS_DEFAULT_ROOTS_H_

namespace holdfast {

// Makes them gRPC's default for this process. If there are none, it says so on standard error, and
// the call then fails like any other that gets no response.
void InstallDefaultRoots();

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_DEFAULT_ROOTS_H_
