#include "server/net/http/http_parser.h"

#include <algorithm>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/status.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace holdfast {
namespace {

namespace http = boost::beast::http;

// Enough for most clients other than browsers.
constexpr size_t kUsualHeaderFields = 8;

absl::string_view WithoutBlanks(std::string_view value) {
  return absl::StripAsciiWhitespace({value.data(), value.size()});
}

std::string LowerFieldValue(std::string_view value) {
  return absl::AsciiStrToLower(WithoutBlanks(value));
}

// `lower`: in lower case.
bool BeginsInAnyCase(std::string_view text, absl::string_view lower) {
  return absl::StartsWithIgnoreCase({text.data(), text.size()}, lower);
}

bool IsInAnyCase(std::string_view text, absl::string_view lower) {
  return text.size() == lower.size() && BeginsInAnyCase(text, lower);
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

bool IsFromConsole(const HttpRequest& request) {
  const auto is_mark = [](const HttpHeader& header) {
    return IsInAnyCase(header.name, "x-holdfast-console");
  };
  if (std::ranges::none_of(request.headers, is_mark)) return false;
  const std::string_view site = request.Header("Sec-Fetch-Site");
  return site.empty() || IsInAnyCase(site, "same-origin");
}

void ReadLoginCookie(HttpRequest* request) {
  // A browser may also send a password for a proxy in front of the node.
  if (BeginsInAnyCase(request->authorization, "bearer ")) return;
  const std::string cookies(request->Header("Cookie"));
  const std::string name = LoginCookieName(*request) + "=";
  for (absl::string_view cookie : absl::StrSplit(cookies, ';')) {
    cookie = absl::StripAsciiWhitespace(cookie);
    if (absl::ConsumePrefix(&cookie, name))
      request->authorization = absl::StrCat("Bearer ", cookie);
  }
}

}  // namespace

// Writes what Beast finds straight into the request.
class HttpParser::Beast final : public http::basic_parser<true> {
 public:
  explicit Beast(HttpRequest* request) : request_(request) {}

  bool is_1_1() const { return is_1_1_; }
  bool has_too_many_fields() const { return has_too_many_fields_; }
  size_t Count(http::field field) const {
    return static_cast<size_t>(std::ranges::count(fields_, field));
  }
  // Of the first such field. Empty if there is none.
  std::string_view Value(http::field field) const {
    for (size_t i = 0; i < fields_.size(); ++i) {
      if (fields_[i] == field) return request_->headers[i].value;
    }
    return {};
  }

 private:
  using Text = boost::beast::string_view;
  using Error = boost::beast::error_code;

  void on_request_impl(http::verb, Text method, Text target, int version, Error&) override {
    request_->method.assign(method.data(), method.size());
    request_->path.assign(target.data(), target.size());
    request_->headers.reserve(kUsualHeaderFields);
    is_1_1_ = version == 11;
  }
  void on_field_impl(http::field field, Text name, Text value, Error& error) override {
    if (is_header_done()) return;  // a trailer must not add credentials
    if (fields_.size() == kHeaderFieldsMax) {
      has_too_many_fields_ = true;
      error = http::error::header_limit;
      return;
    }
    fields_.push_back(field);
    request_->headers.push_back({std::string(name), std::string(WithoutBlanks(value))});
  }
  void on_body_init_impl(const boost::optional<uint64_t>& length, Error&) override {
    request_->body.reserve(length.value_or(0));
  }
  size_t on_body_impl(Text bytes, Error&) override {
    request_->body.append(bytes.data(), bytes.size());
    return bytes.size();
  }
  size_t on_chunk_body_impl(uint64_t, Text bytes, Error& error) override {
    return on_body_impl(bytes, error);
  }
  void on_response_impl(int, Text, int, Error&) override {}
  void on_header_impl(Error&) override {}
  void on_chunk_header_impl(uint64_t, Text, Error&) override {}
  void on_finish_impl(Error&) override {}

  HttpRequest* const request_;
  absl::InlinedVector<http::field, 16> fields_;  // one for each of the request's headers
  bool is_1_1_ = false;
  bool has_too_many_fields_ = false;
};

HttpParser::HttpParser(size_t body_bytes_max)
    : body_bytes_max_(body_bytes_max), beast_(std::make_unique<Beast>(&request_)) {
  beast_->header_limit(kHeaderBytesMax);
  beast_->body_limit(body_bytes_max);
}

HttpParser::~HttpParser() = default;

size_t HttpParser::Feed(std::string_view bytes) {
  size_t taken = 0;
  size_t unused = 0;
  while (wants_more() && taken < bytes.size()) {
    // In small pieces, because Beast has no limit for a chunk's size line or the trailer.
    const std::string_view piece = bytes.substr(taken, kHeaderBytesMax);
    taken += piece.size();
    const std::string_view input = pending_.empty() ? piece : pending_.append(piece);
    const size_t used = Parse(input);
    unused = input.size() - used;
    if (!pending_.empty()) {
      pending_.erase(0, used);
    } else if (wants_more()) {
      pending_ = piece.substr(used);
    }
  }
  if (state_ != State::kDone) return taken;
  if (unused <= taken) return taken - unused;
  Refuse(400, "The end of the request is ambiguous.");
  return taken;
}

size_t HttpParser::Parse(std::string_view bytes) {
  size_t used = 0;
  // RFC 9112, 2.2: empty lines may precede a request.
  if (!beast_->got_some()) {
    used = std::min(bytes.find_first_not_of("\r\n"), bytes.size());
    header_bytes_ += used;
  }
  if (!has_request_line_) {
    const std::string_view line = bytes.substr(used);
    is_head_ = line.starts_with("HEAD ");
    has_request_line_ = line.find('\n') < kHeaderBytesMax;
    if (!has_request_line_ && line.size() >= kHeaderBytesMax) {
      Refuse(414, absl::StrCat("The URL is too long for a header of ", kHeaderBytesMax,
                               " bytes. Send the fields with POST."));
      return used;
    }
  }
  boost::beast::error_code error;
  while (wants_more() && !error && used < bytes.size()) {
    const size_t count =
        beast_->put(boost::asio::const_buffer(bytes.data() + used, bytes.size() - used), error);
    used += count;
    if (state_ == State::kHeader) {
      header_bytes_ += count;
      if (!error && beast_->is_header_done()) ReadHeader();
    }
    if (!error && state_ == State::kBody && beast_->is_done()) state_ = State::kDone;
  }
  if (!error && header_bytes_ <= kHeaderBytesMax) return used;
  if (error == http::error::body_limit) {
    Refuse(413, absl::StrCat("The body has more than ", body_bytes_max_, " bytes."));
  } else if (beast_->has_too_many_fields()) {
    Refuse(431, absl::StrCat("The header has more than ", kHeaderFieldsMax, " fields."));
  } else if (error == http::error::header_limit || header_bytes_ > kHeaderBytesMax ||
             (error == http::error::need_more && bytes.size() - used > kHeaderBytesMax)) {
    Refuse(431, absl::StrCat("The header has more than ", kHeaderBytesMax, " bytes."));
  } else if (error != http::error::need_more) {
    // The path decides the form of the error, even if the rest of its line is malformed.
    if (const size_t begin = bytes.find(" /", used); request_.path.empty() && begin != bytes.npos) {
      request_.path = bytes.substr(begin + 1, bytes.find_first_of(" \r\n", begin + 1) - begin - 1);
    }
    Refuse(400, absl::StrCat("The request is malformed: ", error.message(),
                             ". This port serves HTTP/1.1."));
  }
  return used;
}

void HttpParser::ReadHeader() {
  using http::field;
  const Beast& header = *beast_;
  const bool is_1_1 = header.is_1_1();
  if (const size_t encodings = header.Count(field::transfer_encoding); encodings > 0) {
    if (encodings > 1 || !is_1_1 ||
        !IsInAnyCase(header.Value(field::transfer_encoding), "chunked")) {
      return Refuse(400, "The only supported Transfer-Encoding is chunked, in HTTP/1.1.");
    }
  }
  if (const size_t hosts = header.Count(field::host); hosts > 1 || (is_1_1 && hosts == 0)) {
    return Refuse(400, "The request must have one Host header.");
  }
  if (header.Count(field::authorization) > 1) {
    return Refuse(400, "The request has more than one Authorization header.");
  }
  const std::string_view encoding = header.Value(field::content_encoding);
  if (!encoding.empty() && !IsInAnyCase(encoding, "identity")) {
    return Refuse(415, "Content-Encoding is not supported. Send the body uncompressed.");
  }
  request_.host = LowerFieldValue(header.Value(field::host));
  if (!IsHttpAuthority(request_.host)) return Refuse(400, "The Host header must be HOST[:PORT].");
  if (!ReadTarget()) return;
  // RFC 9110, 13.1. No response has an entity tag, so none can match. A client that sets a
  // condition on a change must not have the change made without it.
  if ((header.Count(field::if_match) > 0 && header.Value(field::if_match) != "*") ||
      (!request_.is_read() && header.Value(field::if_none_match) == "*")) {
    return Refuse(412, "If-Match and If-None-Match are not supported; nothing was done.");
  }
  request_.is_from_console = IsFromConsole(request_);
  request_.is_from_https_page = BeginsInAnyCase(header.Value(field::origin), "https:") ||
                                BeginsInAnyCase(request_.Header("X-Forwarded-Proto"), "https");
  request_.authorization = header.Value(field::authorization);
  if (request_.is_from_console) ReadLoginCookie(&request_);
  const std::string_view type = header.Value(field::content_type);
  request_.content_type = LowerFieldValue(type.substr(0, type.find(';')));
  request_.keep_alive = is_1_1 && header.keep_alive();
  expects_continue_ = is_1_1 && IsInAnyCase(header.Value(field::expect), "100-continue");
  state_ = State::kBody;
}

// RFC 9112, 3.2.2: the authority of a target in absolute form replaces the Host header.
bool HttpParser::ReadTarget() {
  std::string& target = request_.path;
  is_for_https_ = BeginsInAnyCase(target, "https://");
  if (is_for_https_ || BeginsInAnyCase(target, "http://")) {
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
  if (const size_t mark = target.find('?'); mark != std::string::npos) {
    request_.query = target.substr(mark + 1);
    target.resize(mark);
  }
  return true;
}

void HttpParser::Refuse(int status, const std::string& message) {
  state_ = State::kRefused;
  refusal_ = {.status = status, .message = message};
}

std::string_view HttpStatusText(int status) {
  return http::obsolete_reason(http::int_to_status(static_cast<unsigned>(status)));
}

}  // namespace holdfast
