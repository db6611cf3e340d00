#include "server/frontend/sqs/wire/signature.h"

#include <openssl/crypto.h>

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "base/escapes.h"
#include "server/frontend/sqs/wire/escapes.h"

namespace holdfast::sqs {
namespace {

constexpr std::string_view kSigningAlgorithm = "AWS4-HMAC-SHA256";
constexpr size_t kSignedHeadersMax = 64;
constexpr size_t kSigningScopeBytesMax = 128;
constexpr absl::CivilSecond kCivilEpoch(1970, 1, 1, 0, 0, 0);

bool IsSameHeaderName(std::string_view a, std::string_view b) {
  return a.size() == b.size() && absl::EqualsIgnoreCase({a.data(), a.size()}, {b.data(), b.size()});
}

std::string_view FirstHeaderOf(const SignedRequest& request, std::string_view wanted) {
  for (const auto& [name, value] : request.headers) {
    if (IsSameHeaderName(name, wanted)) return value;
  }
  return {};
}

// From the form 20150830T123600Z.
std::optional<int64_t> SecondsOfSigningDate(std::string_view date) {
  if (date.size() != 16 || date[8] != 'T' || date[15] != 'Z') return std::nullopt;
  bool has_digits = true;
  const auto number = [&](size_t at, size_t digits) {
    int value = 0;
    for (const char c : date.substr(at, digits)) {
      has_digits = has_digits && c >= '0' && c <= '9';
      value = value * 10 + (c - '0');
    }
    return value;
  };
  const absl::CivilSecond time(number(0, 4), number(4, 2), number(6, 2), number(9, 2),
                               number(11, 2), number(13, 2));
  if (!has_digits) return std::nullopt;
  return time - kCivilEpoch;
}

// Without empty segments and dots, and percent-encoded once more.
void AppendCanonicalPath(std::string_view path, std::string* out) {
  const size_t begin = out->size();
  for (std::string_view rest = path; !rest.empty();) {
    const std::string_view segment = TakeUntil('/', &rest);
    if (segment == "..") {
      if (out->size() > begin) out->resize(out->rfind('/'));
    } else if (!segment.empty() && segment != ".") {
      out->push_back('/');
      AppendPercentEncoded(segment, out);
    }
  }
  if (out->size() == begin || path.ends_with('/')) out->push_back('/');
}

void AppendCanonicalQuery(std::string_view query, std::string* out) {
  std::vector<std::pair<std::string, std::string>> pairs;
  while (!query.empty()) {
    std::string_view value = TakeUntil('&', &query);
    const std::string_view name = TakeUntil('=', &value);
    if ((name.empty() && value.empty()) || name == "X-Amz-Signature") continue;
    pairs.emplace_back();
    AppendPercentEncoded(FormDecoded(name), &pairs.back().first);
    AppendPercentEncoded(FormDecoded(value), &pairs.back().second);
  }
  std::sort(pairs.begin(), pairs.end());
  for (const auto& [name, value] : pairs) absl::StrAppend(out, name, "=", value, "&");
  if (!pairs.empty()) out->pop_back();
}

// Joins the values of a repeated header with commas, and turns each run of blanks into one space.
void AppendCanonicalHeader(const SignedRequest& request, std::string_view wanted,
                           std::string* out) {
  out->append(wanted).push_back(':');
  bool is_first = true;
  for (const auto& [name, value] : request.headers) {
    if (!IsSameHeaderName(name, wanted)) continue;
    if (!std::exchange(is_first, false)) out->push_back(',');
    for (const char c : value) {
      const bool is_blank = c == ' ' || c == '\t';
      if (!is_blank || out->back() != ' ') out->push_back(is_blank ? ' ' : c);
    }
  }
  out->push_back('\n');
}

Error IncompleteSignature(const char* message) {
  return {ErrorCode::kIncompleteSignature, message};
}

}  // namespace

Signature::Signature(const SignedRequest* request) : request_(*request) {
  if (const std::string_view header = FirstHeaderOf(request_, "authorization"); header.empty()) {
    ReadQuery();
  } else {
    ReadHeader(header);
  }
  key_id_ = TakeUntil('/', &scope_);
}

void Signature::ReadHeader(std::string_view authorization) {
  algorithm_ = TakeUntil(' ', &authorization);
  date_ = FirstHeaderOf(request_, "x-amz-date");
  while (!authorization.empty()) {
    std::string_view value = TakeUntil(',', &authorization);
    while (value.starts_with(' ')) value.remove_prefix(1);
    while (value.ends_with(' ')) value.remove_suffix(1);
    const std::string_view name = TakeUntil('=', &value);
    if (name == "Credential") scope_ = value;
    if (name == "SignedHeaders") signed_headers_ = value;
    if (name == "Signature") value_ = value;
  }
}

void Signature::ReadQuery() {
  const std::pair<std::string_view, std::string_view*> parts[] = {
      {"X-Amz-Algorithm", &algorithm_},
      {"X-Amz-Credential", &scope_},
      {"X-Amz-SignedHeaders", &signed_headers_},
      {"X-Amz-Signature", &value_},
      {"X-Amz-Date", &date_},
      {"X-Amz-Expires", &expires_}};
  for (std::string_view query = request_.query; !query.empty();) {
    std::string_view value = TakeUntil('&', &query);
    const std::string_view name = TakeUntil('=', &value);
    for (const auto& [known, part] : parts) {
      if (name == known) *part = decoded_.emplace_front(FormDecoded(value));
    }
  }
}

std::string_view Signature::service() const {
  constexpr std::string_view kScopeEnd = "/aws4_request";
  if (!scope_.ends_with(kScopeEnd)) return {};
  const std::string_view rest = scope_.substr(0, scope_.size() - kScopeEnd.size());
  return rest.substr(rest.rfind('/') + 1);
}

std::optional<Error> Signature::CheckForm(std::string_view expected_service,
                                          int64_t now_seconds) const {
  if (algorithm_ != kSigningAlgorithm) {
    return IncompleteSignature("The algorithm must be AWS4-HMAC-SHA256 (signature version 4).");
  }
  if (key_id_.empty() || scope_.empty() || signed_headers_.empty() || value_.empty()) {
    return IncompleteSignature("A signature needs Credential, SignedHeaders and Signature.");
  }
  if (auto error = CheckSignedHeaders()) return error;
  if (auto error = CheckTime(now_seconds)) return error;
  std::string_view rest = scope_;
  const std::string_view day = TakeUntil('/', &rest);
  TakeUntil('/', &rest);
  if (day != date_.substr(0, 8) || TakeUntil('/', &rest) != expected_service ||
      rest != "aws4_request" || scope_.size() > kSigningScopeBytesMax) {
    return Error{ErrorCode::kSignatureDoesNotMatch,
                 "Credential must be KEY/DAY/REGION/" + std::string(expected_service) +
                     "/aws4_request, with the day of X-Amz-Date."};
  }
  return std::nullopt;
}

std::optional<Error> Signature::CheckSignedHeaders() const {
  bool covers_host = false;
  bool covers_target = FirstHeaderOf(request_, "x-amz-target").empty();
  std::string_view previous;
  size_t count = 0;
  for (std::string_view names = signed_headers_; !names.empty();) {
    const std::string_view name = TakeUntil(';', &names);
    const bool has_capitals =
        std::ranges::any_of(name, [](char c) { return c >= 'A' && c <= 'Z'; });
    if (name <= previous || has_capitals || ++count > kSignedHeadersMax) {
      return IncompleteSignature("SignedHeaders must have at most 64 sorted, lower-case names.");
    }
    covers_host = covers_host || name == "host";
    covers_target = covers_target || name == "x-amz-target";
    previous = name;
  }
  if (covers_host && covers_target) return std::nullopt;
  return IncompleteSignature("SignedHeaders must include host, and x-amz-target if it is sent.");
}

std::optional<Error> Signature::CheckTime(int64_t now_seconds) const {
  const std::optional<int64_t> signed_at = SecondsOfSigningDate(date_);
  if (!signed_at) return IncompleteSignature("X-Amz-Date must have the form 20300131T235959Z.");
  int64_t lifetime = kSkewSecondsMax;
  if (!expires_.empty() &&
      (!absl::SimpleAtoi(absl::string_view(expires_.data(), expires_.size()), &lifetime) ||
       lifetime < 1 || lifetime > kUrlSecondsMax)) {
    return IncompleteSignature("X-Amz-Expires must be between 1 and 604800 seconds.");
  }
  const int64_t first = *signed_at - kSkewSecondsMax;
  const int64_t last = *signed_at + lifetime;
  if (now_seconds >= first && now_seconds <= last) return std::nullopt;
  const auto text = [](int64_t seconds) { return absl::FormatCivilTime(kCivilEpoch + seconds); };
  return Error{ErrorCode::kRequestExpired,
               absl::StrCat("The signature is valid from ", text(first), "Z to ", text(last),
                            "Z, but this node's clock shows ", text(now_seconds), "Z.")};
}

Sha256 Signature::SigningKey(std::string_view secret) const {
  std::string_view rest = scope_;
  Sha256 key = Sha256::Hmac(std::string("AWS4").append(secret), TakeUntil('/', &rest));
  while (!rest.empty()) key = Sha256::Hmac(key.view(), TakeUntil('/', &rest));
  return key;
}

std::optional<Error> Signature::Verify(const Sha256& signing_key) const {
  constexpr size_t kUsualBytes = 768;
  std::string text;
  text.reserve(kUsualBytes);
  text.append(request_.method).push_back('\n');
  AppendCanonicalPath(request_.path, &text);
  text.push_back('\n');
  AppendCanonicalQuery(request_.query, &text);
  text.push_back('\n');
  for (std::string_view names = signed_headers_; !names.empty();) {
    AppendCanonicalHeader(request_, TakeUntil(';', &names), &text);
  }
  text.append("\n").append(signed_headers_).push_back('\n');
  Sha256::Of(request_.body).AppendHex(&text);
  const Sha256 canonical_request = Sha256::Of(text);

  text.assign(algorithm_).append("\n").append(date_).append("\n").append(scope_).push_back('\n');
  canonical_request.AppendHex(&text);
  const Sha256 expected = Sha256::Hmac(signing_key.view(), text);

  text.clear();
  expected.AppendHex(&text);
  if (value_.size() == text.size() && CRYPTO_memcmp(value_.data(), text.data(), text.size()) == 0) {
    return std::nullopt;
  }
  for (std::string_view names = signed_headers_; !names.empty();) {
    const std::string_view name = TakeUntil(';', &names);
    if (!FirstHeaderOf(request_, name).empty()) continue;
    return Error{ErrorCode::kSignatureDoesNotMatch,
                 "The signed header " + std::string(name.substr(0, 100)) + " was not sent."};
  }
  return Error{ErrorCode::kSignatureDoesNotMatch,
               "The signature does not match. Check the secret access key, and that no proxy "
               "changes the Host, the path or another signed header."};
}

}  // namespace holdfast::sqs
