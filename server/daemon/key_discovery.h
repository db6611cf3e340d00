// Fetches an identity provider's keys from the URL in its OpenID discovery document. Each fetch
// reads the document first, so the node follows a jwks_uri that changes. If the document is
// unusable, the fetch reports that and still asks the last jwks_uri, so revocations keep arriving.
//
// Bounds: one fetch at a time, of two requests. Each of the two URLs has a DocumentFetcher.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_DAEMON_KEY_DISCOVERY_H_
#define HOLDFAST_SERVER_DAEMON_KEY_DISCOVERY_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/auth/auth.h"
#include "server/auth/openid_discovery.h"
#include "server/net/http_client/document_fetcher.h"

namespace holdfast {

class KeyDiscovery {
 public:
  // `options` apply to both requests, and their URL is ignored. The bearer token goes only to the
  // issuer's own host and port.
  KeyDiscovery(auth::OpenIdDiscovery discovery, DocumentFetcher::Options options);

  // Never blocks. Calls `done` once, on another thread, at the latest during destruction.
  // REQUIRES: the previous fetch has ended.
  void Fetch(auth::Auth::KeysFetched done);

 private:
  // These run on the thread of document_fetcher_.
  absl::Status Follow(const absl::StatusOr<std::string>& document);
  void FetchKeys(const absl::Status& discovery, const auth::Auth::KeysFetched& done);

  const auth::OpenIdDiscovery discovery_;
  const DocumentFetcher::Options options_;
  auth::DiscoveredKeys keys_;
  std::unique_ptr<DocumentFetcher> keys_fetcher_;  // null until a document has been usable
  DocumentFetcher document_fetcher_;               // last: its thread uses the members above
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_KEY_DISCOVERY_H_
