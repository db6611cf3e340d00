#include "server/net/tls/library.h"

#include <openssl/crypto.h>

#include "base/check.h"

namespace holdfast {

void InitTlsLibrary() {
  // No cleanup at exit either: gRPC's threads may still use the library then.
  CHECK_EQ(OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, nullptr), 1);
}

}  // namespace holdfast
