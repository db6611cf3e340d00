#include "server/net/http2/grpc_headers.h"

#include <nghttp2/nghttp2.h>

#include <array>
#include <charconv>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/escapes.h"

namespace holdfast {
namespace {

constexpr std::string_view kGrpcContentType = "application/grpc";
constexpr size_t kHeaderFieldOverheadBytes = 32;
// Most clients refuse trailers over 8 KiB. The details grow by a third in base64.
constexpr size_t kStatusMessageBytesMax = 2000;
constexpr size_t kStatusDetailsBytesMax = 4200;

// Digits and a unit. The protocol allows 8 digits, and some clients send 9.
std::optional<int64_t> ParseGrpcTimeout(std::string_view text) {
  if (text.size() < 2 || text.size() > 10) return std::nullopt;
  uint32_t digits = 0;
  if (std::from_chars(text.data(), &text.back(), digits).ptr != &text.back()) return std::nullopt;
  const int64_t count = digits;
  switch (text.back()) {
    case 'H':
      return count * 3'600'000'000;
    case 'M':
      return count * 60'000'000;
    case 'S':
      return count * 1'000'000;
    case 'm':
      return count * 1000;
    case 'u':
      return count;
    case 'n':
      return count / 1000;
    default:
      return std::nullopt;
  }
}

std::string EncodeStatusMessage(std::string_view text) {
  static constexpr PlainBytes kPlain = AsciiTextWithout(" %\x7f");
  std::string encoded;
  for (size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<uint8_t>(text[i]);
    // Cut between characters, which have up to three continuation bytes.
    const size_t slack = (byte & 0xC0) == 0x80 ? 9 : 0;
    if (encoded.size() >= kStatusMessageBytesMax + slack) return encoded + "...";
    // HTTP/2 forbids a space at either end of a value.
    const bool inner_space = byte == ' ' && i > 0 && i + 1 < text.size();
    if (inner_space) {
      encoded += ' ';
    } else {
      AppendPercentEncoded(text.substr(i, 1), &encoded, kPlain);
    }
  }
  return encoded;
}

nghttp2_nv HeaderField(std::string_view literal_name, std::string_view value) {
  return {reinterpret_cast<uint8_t*>(const_cast<char*>(literal_name.data())),
          reinterpret_cast<uint8_t*>(const_cast<char*>(value.data())), literal_name.size(),
          value.size(), NGHTTP2_NV_FLAG_NO_COPY_NAME};
}

nghttp2_nv ConstantField(std::string_view literal_name, std::string_view literal_value) {
  nghttp2_nv field = HeaderField(literal_name, literal_value);
  field.flags |= NGHTTP2_NV_FLAG_NO_COPY_VALUE;
  return field;
}

// Appends up to four trailers to the `count` fields, and queues them all.
void SubmitGrpcError(nghttp2_session* session, int32_t stream, const grpc::Status& status,
                     nghttp2_nv* fields, size_t count) {
  const std::string code = std::to_string(static_cast<int>(status.error_code()));
  const std::string message = EncodeStatusMessage(status.error_message());
  fields[count++] = HeaderField("grpc-status", code);
  fields[count++] = HeaderField("grpc-message", message);
  std::string details;
  if (const std::string raw = status.error_details();
      !raw.empty() && raw.size() <= kStatusDetailsBytesMax) {
    details = absl::Base64Escape(raw);
    details.erase(details.find_last_not_of('=') + 1);
    fields[count++] = HeaderField("grpc-status-details-bin", details);
  }
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
    fields[count++] = ConstantField("grpc-accept-encoding", "identity,deflate,gzip");
  }
  nghttp2_submit_headers(session, NGHTTP2_FLAG_END_STREAM, stream, nullptr, fields, count, nullptr);
}

}  // namespace

void GrpcRequestHeaders::Add(const rpc::MethodTable& table, std::string_view name,
                             std::string_view value) {
  size_bytes_ += name.size() + value.size() + kHeaderFieldOverheadBytes;
  if (name == ":path") {
    method_ = table.Find(value);
  } else if (name == ":method") {
    is_post_ = value == "POST";
  } else if (name == "content-type") {
    is_grpc_ = value == kGrpcContentType ||  // the usual one; the search is slow
               value.substr(0, value.find_first_of("+;")) == kGrpcContentType;
  } else if (name == "grpc-timeout") {
    timeout_micros_ = ParseGrpcTimeout(value);
    has_bad_timeout_ = !timeout_micros_.has_value();
  } else if (name == "grpc-encoding") {
    if (value == "identity") return;
    encoding_ = value == "gzip" || value == "deflate" ? Encoding::kZlib : Encoding::kUnknown;
  } else if (!name.starts_with(':') && !name.starts_with("grpc-") && name != "te" &&
             size_bytes_ <= kGrpcHeaderBytesMax) {
    const size_t at = metadata_.size();
    metadata_.append(name.size() + value.size() + 2, '\0');
    name.copy(&metadata_[at], name.size());
    value.copy(&metadata_[at + name.size() + 1], value.size());
  }
}

grpc::Status GrpcRequestHeaders::Check() const {
  if (!is_post_ || !is_grpc_) {
    return {grpc::StatusCode::INTERNAL,
            "This port serves gRPC, which requires POST and the content-type application/grpc."};
  }
  if (size_bytes_ > kGrpcHeaderBytesMax) {
    return {grpc::StatusCode::INVALID_ARGUMENT,
            absl::StrCat("The metadata has ", size_bytes_, " bytes, more than ",
                         kGrpcHeaderBytesMax, ".")};
  }
  if (has_bad_timeout_) return {grpc::StatusCode::INTERNAL, "The grpc-timeout is malformed."};
  if (encoding_ == Encoding::kUnknown) {
    return {grpc::StatusCode::UNIMPLEMENTED,
            "The grpc-encoding must be identity, deflate or gzip."};
  }
  return {};
}

std::string_view GrpcRequestHeaders::http_status() const {
  if (!is_post_) return "405";
  return is_grpc_ ? "200" : "415";
}

std::string_view GrpcRequestHeaders::Metadata(std::string_view name) const {
  for (size_t at = 0; at < metadata_.size();) {
    const std::string_view key = metadata_.data() + at;
    const std::string_view value = key.data() + key.size() + 1;
    if (key == name) return value;
    at += key.size() + value.size() + 2;
  }
  return {};
}

void SubmitGrpcHeaders(nghttp2_session* session, int32_t stream, std::string_view http_status,
                       const grpc::Status* status, const rpc::ResponseHeaders& more) {
  std::array<nghttp2_nv, 6 + rpc::kResponseHeadersMax> fields;
  size_t count = 0;
  if (!http_status.empty()) {
    fields[count++] = ConstantField(":status", http_status);
    fields[count++] = ConstantField("content-type", kGrpcContentType);
    for (size_t i = 0; i < more.size() && i < rpc::kResponseHeadersMax; ++i) {
      fields[count++] = HeaderField(more[i].name, more[i].value);
    }
  }
  if (status != nullptr && !status->ok())
    return SubmitGrpcError(session, stream, *status, fields.data(), count);
  if (status != nullptr) fields[count++] = ConstantField("grpc-status", "0");
  const uint8_t flags = status == nullptr ? NGHTTP2_FLAG_NONE : NGHTTP2_FLAG_END_STREAM;
  nghttp2_submit_headers(session, flags, stream, nullptr, fields.data(), count, nullptr);
}

}  // namespace holdfast
