// The end of a certificate's validity.
//
// Thread-safety: a value.

#ifndef HOLDFAST_SERVER_NET_TLS_CERTIFICATE_TERM_H_
#define HOLDFAST_SERVER_NET_TLS_CERTIFICATE_TERM_H_

#include "absl/time/time.h"

namespace holdfast {

struct CertificateTerm {
  absl::Time expiry = absl::InfinitePast();
  absl::Time warn_from = absl::InfinitePast();
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_CERTIFICATE_TERM_H_
