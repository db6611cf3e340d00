// Writes the head of a push's request, and signs it as the Standard Webhooks specification says.
// The result depends on the arguments alone.
//
// No text of a user can add a header or replace one of the server's: a header that breaks the rules
// of push_header_rules.h is left out. If two sources have the same header, the subscriber's
// settings win over the URL's credentials, those over the job, and the job over the defaults.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_HTTP_REQUEST_WRITER_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_HTTP_REQUEST_WRITER_H_

#include <openssl/types.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "server/engine/codec/payload_codec.h"
#include "server/net/http_client/push_url.h"
#include "server/services/push/push_sender.h"

namespace holdfast {

class PushRequestWriter {
 public:
  struct Options {
    std::string cluster_id = {};
    std::string base_url = {};  // of this node's HTTP port, without a slash at its end
  };

  explicit PushRequestWriter(Options options);
  ~PushRequestWriter();
  PushRequestWriter(const PushRequestWriter&) = delete;
  PushRequestWriter& operator=(const PushRequestWriter&) = delete;

  // Returns the header lines, each with its CRLF. `url` and `payload` are those of `attempt`.
  // REQUIRES: with send_attributes, CheckAttributeHeaders accepts the payload.
  std::string Head(const PushAttempt& attempt, const PushUrl& url, const PayloadView& payload,
                   uint64_t unix_seconds);

  // "v1," and the HMAC-SHA256 of `prefix` and `body` in base64. REQUIRES: `key` is not empty.
  std::string Signature(const std::string& key, const std::string& prefix, std::string_view body);

 private:
  const Options options_;
  EVP_MAC_CTX* hmac_ = nullptr;
  std::string hmac_key_;  // the one that hmac_ has
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_HTTP_REQUEST_WRITER_H_
