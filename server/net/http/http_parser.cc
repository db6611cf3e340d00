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
  const std::string target(header.target());
  const size_t mark = target.find('?');
  request_.method = std::string(header.method_string());
  request_.path = target.substr(0, mark);
  if (mark != std::string::npos) request_.query = target.substr(mark + 1);
  request_.host = LowerFieldValue(header[http::field::host]);
  ReadHttpCredentials(header, &request_);
  const auto type = header[http::field::content_type];
  request_.content_type = LowerFieldValue(type.substr(0, type.find(';')));
  request_.keep_alive = is_1_1 && header.keep_alive();
  expects_continue_ = is_1_1 && LowerFieldValue(header[http::field::expect]) == "100-continue";
  state_ = State::kBody;
}

void HttpParser::Refuse(int status, const std::string& message) {
  state_ = State::kRefused;
  refusal_ = HttpError(status, message);
}

std::string HttpStatusText(int status) {
  return std::string(http::obsolete_reason(http::int_to_status(static_cast<unsigned>(status))));
}

}  // namespace holdfast
