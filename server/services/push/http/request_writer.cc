#include "server/services/push/http/request_writer.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/params.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/escapes.h"
#include "base/json_syntax.h"
#include "base/utf8.h"
#include "base/version.h"
#include "server/engine/codec/push_receipts.h"
#include "server/services/push/attribute_headers.h"
#include "server/services/push/http/push_header_rules.h"
#include "server/services/push/iron_words.h"
#include "server/services/push/push_calls.h"

namespace holdfast {
namespace {

// Parsing a larger body would hold up other pushes, so its first and last characters decide.
constexpr size_t kParsedPushBodyBytesMax = 256 << 10;

// The lines of a head.
class PushHeadLines {
 public:
  explicit PushHeadLines(const PushUrl& url) {
    text_.reserve(1024);
    Add("Host", url.authority);
  }

  // For the names that the rules reserve, which no other line can have.
  void Add(std::string_view name, std::string_view value) {
    text_.append(name).append(": ");
    if (IsPushHeaderValue(value)) {
      text_.append(value);
    } else {
      text_.append(PercentEncoded(value));
    }
    text_.append("\r\n");
  }
  bool Has(std::string_view name) const {
    // CGI and its descendants give receivers the same variable for X-Key and x_key.
    const auto folded = [](unsigned char c) { return c == '_' ? '-' : absl::ascii_tolower(c); };
    return std::ranges::any_of(offered_, [name, folded](std::string_view known) {
      return std::ranges::equal(known, name, {}, folded, folded);
    });
  }
  // The first offer of a name counts. REQUIRES: `name` outlives this object.
  void Offer(std::string_view name, std::string_view value) {
    if (Has(name)) return;
    offered_.push_back(name);
    Add(name, value);
  }
  std::string Take() { return std::move(text_); }

 private:
  std::string text_;
  absl::InlinedVector<std::string_view, 8> offered_;
};

// Only objects and arrays count as JSON: many receivers refuse other values.
const char* ContentTypeOfPush(std::string_view body) {
  if (!IsUtf8(body) || body.find('\0') != std::string_view::npos) return "application/octet-stream";
  const size_t first = body.find_first_not_of(" \t\r\n");
  const size_t last = body.find_last_not_of(" \t\r\n");
  const bool is_json =
      first != std::string_view::npos &&
      ((body[first] == '{' && body[last] == '}') || (body[first] == '[' && body[last] == ']')) &&
      (body.size() > kParsedPushBodyBytesMax || HasJsonSyntax(body));
  return is_json ? "application/json" : "text/plain; charset=utf-8";
}

void AddChosenPushHeaders(const PushAttempt& attempt, const PushUrl& url,
                          const PayloadView& payload, PushHeadLines* lines) {
  for (const PushHeader& header : attempt.settings->subscribers[attempt.subscriber].headers) {
    if (CheckSubscriberHeader(header.name, header.value).ok()) {
      lines->Offer(header.name, header.value);
    }
  }
  if (!url.credentials.empty()) {
    lines->Offer("Authorization", "Basic " + absl::Base64Escape(url.credentials));
  }
  const bool is_iron = !attempt.settings->iron_project.empty();
  size_t own_headers = 0;
  for (auto [name, value, type] : payload.attributes) {
    if (value.size() > kAttributeBytesMax) continue;
    if (is_iron && type.empty() && name.starts_with(kPushHeaderAttribute)) {
      name.remove_prefix(kPushHeaderAttribute.size());
      if (++own_headers > kJobPushHeadersMax) continue;
    } else if (name != "traceparent" && name != "tracestate") {
      continue;
    }
    if (CheckJobPushHeader(name, value).ok()) lines->Offer(name, value);
  }
  if (is_iron) {
    lines->Offer("User-Agent", "IronMQ Pusherd");
    lines->Offer("Content-Type", "text/plain; encoding=utf-8");
    return;
  }
  lines->Offer("User-Agent", absl::StrCat("Holdfast/", kVersion));
  if (!lines->Has("Content-Type")) lines->Add("Content-Type", ContentTypeOfPush(payload.body));
}

void AddAttributePushHeaders(const PushSettings& settings, const PayloadView& payload,
                             PushHeadLines* lines) {
  // A producer can set a schedule's attributes too. Long values must not make its pushes fail.
  constexpr size_t kScheduleValueBytesMax = 255;
  for (const Attribute& attribute : payload.attributes) {
    if (settings.send_attributes) {
      lines->Add(AttributeHeaderName(attribute.name), AttributeHeaderValue(attribute.value));
    }
    if (attribute.value.size() > kScheduleValueBytesMax) continue;
    if (attribute.name == "holdfast.schedule") {
      lines->Offer("Holdfast-Schedule", AttributeHeaderValue(attribute.value));
    } else if (attribute.name == "holdfast.tick") {
      lines->Offer("Holdfast-Tick", AttributeHeaderValue(attribute.value));
    }
  }
}

void AddJobsPushHeaders(const PushAttempt& attempt, std::string_view group,
                        const std::string& base_url, PushHeadLines* lines) {
  const PushSettings& settings = *attempt.settings;
  const std::string& subscriber = settings.subscribers[attempt.subscriber].name;
  lines->Add("Holdfast-Job-Id", absl::StrCat(attempt.job.id.value()));
  lines->Add("Holdfast-Queue", attempt.queue);
  lines->Add("Holdfast-Attempt", absl::StrCat(attempt.tries));
  lines->Add("Holdfast-Subscriber", subscriber);
  if (!group.empty()) {
    lines->Add("Holdfast-Group", PercentEncoded(group));
  }
  if (!settings.ack_later && settings.iron_project.empty()) return;
  const std::string reservation =
      ReservationIdOf({attempt.job.id, attempt.job.token}, MarkOfSubscriber(subscriber));
  if (settings.ack_later) lines->Add("Holdfast-Ack", reservation);
  if (settings.iron_project.empty()) return;
  const std::string id = IronIdOf(attempt.job.id);
  lines->Add("Iron-Message-Id", id);
  lines->Add("Iron-Reservation-Id", reservation);
  lines->Add("Iron-Subscriber-Name", subscriber);
  lines->Add("Iron-Subscriber-Message-Url",
             absl::StrCat(base_url, "/3/projects/", PercentEncoded(settings.iron_project),
                          "/queues/", PercentEncoded(settings.iron_queue), "/messages/", id));
}

const unsigned char* BytesToSign(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

}  // namespace

PushRequestWriter::PushRequestWriter(Options options) : options_(std::move(options)) {
  EVP_MAC* const mac = EVP_MAC_fetch(nullptr, OSSL_MAC_NAME_HMAC, nullptr);
  CHECK(mac != nullptr);
  hmac_ = EVP_MAC_CTX_new(mac);
  EVP_MAC_free(mac);
  char digest[] = "SHA256";
  const OSSL_PARAM parameters[] = {
      OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
      OSSL_PARAM_construct_end()};
  CHECK_EQ(EVP_MAC_CTX_set_params(hmac_, parameters), 1);
}

PushRequestWriter::~PushRequestWriter() { EVP_MAC_CTX_free(hmac_); }

std::string PushRequestWriter::Head(const PushAttempt& attempt, const PushUrl& url,
                                    const PayloadView& payload, uint64_t unix_seconds) {
  PushHeadLines lines(url);
  lines.Add("Content-Length", absl::StrCat(payload.body.size()));
  AddChosenPushHeaders(attempt, url, payload, &lines);
  AddJobsPushHeaders(attempt, payload.group, options_.base_url, &lines);
  const PushSettings& settings = *attempt.settings;
  AddAttributePushHeaders(settings, payload, &lines);
  const std::string& cluster =
      attempt.former_cluster.empty() ? options_.cluster_id : attempt.former_cluster;
  const PushIdentity identity = PushIdentityOf(payload, attempt.queue, {cluster, attempt.job.id});
  const std::string id =
      absl::StrCat("msg_", absl::string_view(identity.cluster.data(), identity.cluster.size()), "_",
                   identity.job.value());
  lines.Add("webhook-id", id);
  lines.Add("webhook-timestamp", absl::StrCat(unix_seconds));
  const std::string prefix = absl::StrCat(id, ".", unix_seconds, ".");
  std::string signatures;
  const auto& secrets = settings.secret_per_subscriber
                            ? settings.subscribers[attempt.subscriber].secrets
                            : settings.secrets;
  for (const PushSecret& secret : secrets) {
    if (secret.key.empty() || !StillSigns(secret, attempt.now)) continue;
    absl::StrAppend(&signatures, signatures.empty() ? "" : " ",
                    Signature(secret.key, prefix, payload.body));
  }
  if (!signatures.empty()) lines.Add("webhook-signature", signatures);
  return lines.Take();
}

std::string PushRequestWriter::Signature(const std::string& key, const std::string& prefix,
                                         std::string_view body) {
  // Without a key, OpenSSL begins again with the last one, which is much cheaper.
  const bool is_known = key == hmac_key_;
  CHECK_EQ(EVP_MAC_init(hmac_, is_known ? nullptr : BytesToSign(key), is_known ? 0 : key.size(),
                        nullptr),
           1);
  if (!is_known) hmac_key_ = key;
  CHECK_EQ(EVP_MAC_update(hmac_, BytesToSign(prefix), prefix.size()), 1);
  CHECK_EQ(EVP_MAC_update(hmac_, BytesToSign(body), body.size()), 1);
  unsigned char digest[EVP_MAX_MD_SIZE];
  size_t size = 0;
  CHECK_EQ(EVP_MAC_final(hmac_, digest, &size, sizeof(digest)), 1);
  return "v1," + absl::Base64Escape({reinterpret_cast<const char*>(digest), size});
}

}  // namespace holdfast
