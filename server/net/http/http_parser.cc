#include "server/net/http/http_parser.h"

#include <algorithm>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace holdfast {
namespace {

namespace http = boost::beast::http;

std::string LowerFieldValue(boost::beast::string_view value) {
  return absl::AsciiStrToLower(
      absl::StripAsciiWhitespace(absl::string_view(value.data(), value.size())));
}

// Whether `host` has the form HOST[:PORT] of RFC 3986, 3.2. The host may be empty.
bool IsHttpAuthority(std::string_view host) {
  constexpr std::string_view kSigns = "-._~%!$&'()*+,;=";
  const bool is_bracketed = host.starts_with('[');
  const size_t end = host.find(is_bracketed ? ']' : ':');
  if (is_bracketed && end == std::string_view::npos) return false;
  const std::string_view name = is_bracketed ? host.substr(1, end - 1) : host.substr(0, end);
  const std::string_view port = host.substr(name.size() + (is_bracketed ? 2 : 0));
  const auto fits_name = [kSigns](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == ':' ||
           kSigns.find(c) != std::string_view::npos;
  };
  return std::ranges::all_of(name, fits_name) &&
         (port.empty() ||
          (port[0] == ':' && port.find_first_not_of("0123456789", 1) == std::string_view::npos));
}

// RFC 9110, 13.1. No response has an entity tag, so none can match. A client that sets a condition
// on a change must not have the change made without it.
bool HttpPreconditionFails(const http::fields& header, const HttpRequest& request) {
  return (header.count(http::field::if_match) > 0 && header[http::field::if_match] != "*") ||
         (!request.is_read() && header[http::field::if_none_match] == "*");
}

void ReadHttpCredentials(const http::fields& header, HttpRequest* request) {
  const std::string site = LowerFieldValue(header["Sec-Fetch-Site"]);
  request->is_from_console =
      header.count("X-Holdfast-Console") > 0 && (site.empty() || site == "same-origin");
  request->is_from_https_page = LowerFieldValue(header[http::field::origin]).starts_with("https:");
  request->authorization = std::string(header[http::field::authorization]);
  // A browser may also send a password for a proxy in front of the node.
  if (!request->is_from_console || LowerFieldValue(request->authorization).starts_with("bearer "))
    return;
  const std::string cookies(header[http::field::cookie]);
  const std::string name = LoginCookieName(request->host) + "=";
  for (absl::string_view cookie : absl::StrSplit(cookies, ';')) {
    cookie = absl::StripAsciiWhitespace(cookie);
    if (absl::ConsumePrefix(&cookie, name))
      request->authorization = absl::StrCat("Bearer ", cookie);
  }
}

}  // namespace

struct HttpParser::Beast {
  http::request_parser<http::string_body> parser;
};

HttpParser::HttpParser(size_t body_bytes_max)
    : body_bytes_max_(body_bytes_max), beast_(std::make_unique<Beast>()) {
  beast_->parser.header_limit(kHeaderBytesMax);
  beast_->parser.body_limit(body_bytes_max);
}

HttpParser::~HttpParser() = default;

size_t HttpParser::Feed(std::string_view bytes) {
  size_t taken = 0;
  while (wants_more() && taken < bytes.size()) {
    // In small pieces, because Beast throws if it sees a trailer field of 64 KiB.
    const std::string_view piece = bytes.substr(taken, kHeaderBytesMax);
    pending_.append(piece);
    taken += piece.size();
    ParsePending();
  }
  if (state_ != State::kDone) return taken;
  if (pending_.size() <= taken) return taken - pending_.size();
  Refuse(400, "The end of the request is ambiguous.");
  return taken;
}

void HttpParser::ParsePending() {
  auto& parser = beast_->parser;
  // RFC 9112, 2.2: empty lines may precede a request.
  if (!parser.got_some()) {
    const size_t blank = std::min(pending_.find_first_not_of("\r\n"), pending_.size());
    header_bytes_ += blank;
    pending_.erase(0, blank);
  }
  if (!has_request_line_) {
    is_head_ = pending_.starts_with("HEAD ");
    has_request_line_ = pending_.find('\n') < kHeaderBytesMax;
    if (!has_request_line_ && pending_.size() >= kHeaderBytesMax)
      return Refuse(414, absl::StrCat("The URL is too long for a header of ", kHeaderBytesMax,
                                      " bytes. Send the fields with POST."));
  }
  boost::beast::error_code error;
  size_t used = 0;
  while (wants_more() && !error && used < pending_.size()) {
    const size_t count = parser.put(
        boost::asio::const_buffer(pending_.data() + used, pending_.size() - used), error);
    used += count;
    if (state_ == State::kHeader) {
      header_bytes_ += count;
      if (!error && parser.is_header_done()) ReadHeader();
    }
    if (!error && state_ == State::kBody && parser.is_done()) {
      request_.body = std::move(parser.get().body());
      state_ = State::kDone;
    }
  }
  pending_.erase(0, used);
  if (error == http::error::body_limit) {
    Refuse(413, absl::StrCat("The body has more than ", body_bytes_max_, " bytes."));
  } else if (error == http::error::header_limit || header_bytes_ > kHeaderBytesMax ||
             (error == http::error::need_more && pending_.size() > kHeaderBytesMax)) {
    Refuse(431, absl::StrCat("The header has more than ", kHeaderBytesMax, " bytes."));
  } else if (error && error != http::error::need_more) {
    Refuse(400, absl::StrCat("The request is malformed: ", error.message(),
                             ". This port serves HTTP/1.1."));
  }
}

// Runs before the body, because Beast adds the fields of a trailer to those of the header.
void HttpParser::ReadHeader() {
  const auto& header = beast_->parser.get();
  const bool is_1_1 = header.version() == 11;
  if (const size_t encodings = header.count(http::field::transfer_encoding); encodings > 0) {
    if (encodings > 1 || !is_1_1 ||
        LowerFieldValue(header[http::field::transfer_encoding]) != "chunked") {
      return Refuse(400, "The only supported Transfer-Encoding is chunked, in HTTP/1.1.");
    }
  }
  if (const size_t hosts = header.count(http::field::host); hosts > 1 || (is_1_1 && hosts == 0)) {
    return Refuse(400, "The request must have one Host header.");
  }
  if (header.count(http::field::authorization) > 1) {
    return Refuse(400, "The request has more than one Authorization header.");
  }
  const std::string encoding = LowerFieldValue(header[http::field::content_encoding]);
  if (!encoding.empty() && encoding != "identity") {
    return Refuse(415, "Content-Encoding is not supported. Send the body uncompressed.");
  }
  request_.method = std::string(header.method_string());
  request_.host = LowerFieldValue(header[http::field::host]);
  if (!IsHttpAuthority(request_.host)) return Refuse(400, "The Host header must be HOST[:PORT].");
  if (!ReadTarget(std::string(header.target()))) return;
  if (HttpPreconditionFails(header, request_)) {
    return Refuse(412, "If-Match and If-None-Match are not supported; nothing was done.");
  }
  ReadHttpCredentials(header, &request_);
  const auto type = header[http::field::content_type];
  request_.content_type = LowerFieldValue(type.substr(0, type.find(';')));
  request_.keep_alive = is_1_1 && header.keep_alive();
  expects_continue_ = is_1_1 && LowerFieldValue(header[http::field::expect]) == "100-continue";
  state_ = State::kBody;
}

// RFC 9112, 3.2.2: the authority of a target in absolute form replaces the Host header.
bool HttpParser::ReadTarget(std::string target) {
  is_for_https_ = absl::StartsWithIgnoreCase(target, "https://");
  if (is_for_https_ || absl::StartsWithIgnoreCase(target, "http://")) {
    const size_t begin = target.find('/') + 2;
    const size_t end = std::min(target.find_first_of("/?", begin), target.size());
    request_.host = absl::AsciiStrToLower(target.substr(begin, end - begin));
    if (request_.host.empty() || request_.host[0] == ':' || !IsHttpAuthority(request_.host)) {
      Refuse(400, "The URL must have HOST[:PORT] after its scheme, without a user name.");
      return false;
    }
    target.erase(0, end);
    if (!target.starts_with('/')) target.insert(0, 1, '/');
  }
  const size_t mark = target.find('?');
  request_.path = target.substr(0, mark);
  if (mark != std::string::npos) request_.query = target.substr(mark + 1);
  return true;
}

void HttpParser::Refuse(int status, const std::string& message) {
  state_ = State::kRefused;
  refusal_ = HttpError(status, message);
}

std::string HttpStatusText(int status) {
  return std::string(http::obsolete_reason(http::int_to_status(static_cast<unsigned>(status))));
}

}  // namespace holdfast
