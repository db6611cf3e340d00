// The process's copy of OpenSSL.

#ifndef HOLDFAST_SERVER_NET_TLS_LIBRARY_H_
#define HOLDFAST_SERVER_NET_TLS_LIBRARY_H_

namespace holdfast {

// Keeps OpenSSL from reading the machine's openssl.cnf, which can load a second, shared libcrypto
// into the process. Call it first in main, before gRPC starts.
void InitTlsLibrary();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_LIBRARY_H_
