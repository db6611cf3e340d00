// Splits a URL, and hides the parts that may be secret. That is every part but the scheme, the host
// and the port: in many webhooks, the secret is the path.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_BASE_URL_H_
#define HOLDFAST_BASE_URL_H_

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast {

// Each part has its delimiter, so together they are the text. An absent part is empty.
struct UrlParts {
  std::string_view scheme = {};    // "https://": everything up to the first "://"
  std::string_view login = {};     // "user:password@"
  std::string_view host = {};      // "example.com:8443"
  std::string_view path = {};      // "/hook"
  std::string_view query = {};     // "?key=1"
  std::string_view fragment = {};  // "#top"

  std::string origin() const { return std::string(scheme).append(host); }
  // The login without its "@".
  std::string_view credentials() const { return login.substr(0, login.rfind('@')); }
};

// Accepts any text, and neither checks nor decodes it. The result points into it.
UrlParts SplitUrl(std::string_view text);

// The examples are for "https://user:password@host/path?query".
enum class UrlForm : uint8_t {
  kOrigin,       // https://host
  kMaskedLogin,  // https://***@host
  kWithPath,     // https://host/path, for a URL whose path is public. It may be relative
  kLabel,        // https://host/...5f0c21aa, with a hash of the text
};

// The URL for a message or a log. It is "(URL)" if a malformed text could have a secret in the
// place of its scheme or host.
//
// kLabel is for a subscriber's name or checked URL, and never gives "(URL)". It returns the text
// itself if that is no URL or only an origin. Dashboards store labels, so they must never change.
std::string ShownUrl(std::string_view text, UrlForm form);

// Whether a segment of a path may be a key rather than words: it has at least six bytes with a
// digit among them, or more than 20 letters in a row.
bool LooksLikeKey(std::string_view segment);
// Whether a segment of the path or the fragment does.
bool HasKeyInPath(const UrlParts& url);

}  // namespace holdfast

#endif  // HOLDFAST_BASE_URL_H_
