#include "server/net/http_client/curl_link.h"

#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/socket.h>

#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace holdfast {
namespace {

constexpr int64_t kUnusedCurlTimerMillis = 1'000'000'000;

std::string SchemeAndAuthority(const PushUrl& url) {
  return absl::StrCat(url.is_https ? "https://" : "http://", url.authority);
}

std::string CertificateRefusal(int result) {
  const bool is_unknown = result == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
                          result == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
                          result == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
                          result == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE;
  return absl::StrCat("its certificate was refused: ", X509_verify_cert_error_string(result),
                      is_unknown ? ". To trust its CA, add that to --push-ca" : "");
}

}  // namespace

template <class Value>
void CurlLink::Set(CURLoption option, Value value) {
  CHECK_EQ(static_cast<int>(curl_easy_setopt(easy_, option, value)), 0);
}

int64_t CurlLink::Get(CURLINFO number) const {
  static_assert(sizeof(0L) == sizeof(curl_off_t));
  curl_off_t value = 0;
  curl_easy_getinfo(easy_, number, &value);
  return value;
}

CurlLink::CurlLink(const PushClientParts* parts, const PushUrl* url, Way way, Owner* owner)
    : parts_(*parts),
      url_(*url),
      proxy_(way.proxy),
      owner_(owner),
      is_forwarded_(proxy_ != nullptr && !url->is_https && !way.tunnel_end.has_value()),
      dial_(parts, {.host = proxy_ == nullptr ? url->host : proxy_->url.host,
                    .port = proxy_ == nullptr ? url->port : proxy_->url.port,
                    .addresses = std::move(way.addresses),
                    .allowed = proxy_ == nullptr ? parts->allowed : nullptr}) {
  CHECK(caches_ != nullptr && easy_ != nullptr);
  CHECK(curl_share_setopt(caches_, CURLSHOPT_SHARE, CURL_LOCK_DATA_CONNECT) == CURLSHE_OK);
  CHECK(curl_share_setopt(caches_, CURLSHOPT_SHARE, CURL_LOCK_DATA_DNS) == CURLSHE_OK);
  Set(CURLOPT_SHARE, caches_);
  Set(CURLOPT_URL, SchemeAndAuthority(url_).c_str());
  Set(CURLOPT_RESOLVE,
      lists_.emplace_back(curl_slist_append(nullptr, dial_.ResolveEntry().c_str())));
  Set(CURLOPT_PROTOCOLS_STR, "http,https");
  Set(CURLOPT_HTTP_VERSION, int64_t{CURL_HTTP_VERSION_1_1});
  Set(CURLOPT_HTTP_CONTENT_DECODING, 0L);
  Set(CURLOPT_NOSIGNAL, 1L);
  Set(CURLOPT_ERRORBUFFER, error_);
  // libcurl keeps this timer after it has connected. It would then read a response that the driver
  // holds back.
  if (dial_.has_one_family()) Set(CURLOPT_HAPPY_EYEBALLS_TIMEOUT_MS, kUnusedCurlTimerMillis);
  SetCallbacks();
  SetTls();
  SetProxy(way.tunnel_end);
}

CurlLink::~CurlLink() {
  if (!is_established_) dial_.DemoteLosers();
  if (!std::exchange(result_, CURLE_ABORTED_BY_CALLBACK).has_value()) parts_.driver->Stop(easy_);
  // This closes the socket, which calls OnSocketClosed. So the handle must still exist.
  Set(CURLOPT_SHARE, nullptr);
  CHECK(curl_share_cleanup(caches_) == CURLSHE_OK);
  curl_easy_cleanup(easy_);
  for (curl_slist* const list : lists_) curl_slist_free_all(list);
}

void CurlLink::SetCallbacks() {
  const curl_resolver_start_callback refuse = [](void*, void*, void*) { return 1; };
  Set(CURLOPT_RESOLVER_START_FUNCTION, refuse);
  Set(CURLOPT_OPENSOCKETFUNCTION, &OnOpen);
  Set(CURLOPT_OPENSOCKETDATA, this);
  Set(CURLOPT_PREREQFUNCTION, &OnEstablished);
  Set(CURLOPT_PREREQDATA, this);
  Set(CURLOPT_HEADERFUNCTION, &OnHeadLine);
  Set(CURLOPT_HEADERDATA, this);
  Set(CURLOPT_WRITEFUNCTION, &OnBody);
  Set(CURLOPT_WRITEDATA, this);
}

// PushTrust has the roots, and makes OpenSSL check the host's name. libcurl would read the roots
// again for each connection. Without the callback, it has none and trusts nobody.
void CurlLink::SetTls() {
  for (const CURLoption roots :
       {CURLOPT_CAINFO, CURLOPT_CAPATH, CURLOPT_PROXY_CAINFO, CURLOPT_PROXY_CAPATH}) {
    Set(roots, nullptr);
  }
  Set(CURLOPT_SSL_VERIFYHOST, 0L);
  Set(CURLOPT_SSL_SESSIONID_CACHE, 0L);
  Set(CURLOPT_SSL_CTX_FUNCTION, &OnTlsContext);
  Set(CURLOPT_SSL_CTX_DATA, this);
}

void CurlLink::SetProxy(const std::optional<PushAddress>& tunnel_end) {
  // Empty values override the environment's http_proxy and no_proxy.
  Set(CURLOPT_NOPROXY, "");
  if (proxy_ == nullptr) return Set(CURLOPT_PROXY, "");
  Set(CURLOPT_PROXY, SchemeAndAuthority(proxy_->url).c_str());
  Set(CURLOPT_PROXYPORT, int64_t{proxy_->url.port});
  if (!proxy_->url.credentials.empty()) {
    const std::string line =
        "Proxy-Authorization: Basic " + absl::Base64Escape(proxy_->url.credentials);
    Set(CURLOPT_PROXYHEADER, lists_.emplace_back(curl_slist_append(nullptr, line.c_str())));
  }
  if (is_forwarded_) return;
  Set(CURLOPT_HTTPPROXYTUNNEL, 1L);
  Set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
  tunnel_text_ = tunnel_end.has_value() ? tunnel_end->Text(url_.port) : url_.authority;
  if (!tunnel_end.has_value()) return;
  Set(CURLOPT_CONNECT_TO,
      lists_.emplace_back(curl_slist_append(nullptr, ("::" + tunnel_text_).c_str())));
}

// The list points into one buffer, which saves two allocations for each header.
void CurlLink::SetHeaders(const std::string& lines) {
  // A name without a value removes a header that libcurl would add.
  header_text_.assign(lines).append("Accept:\r\nExpect:\r\n");
  headers_.clear();
  for (size_t begin = 0, end = 0; begin < header_text_.size(); begin = end + 2) {
    end = header_text_.find('\r', begin);
    const std::string_view line = std::string_view(header_text_).substr(begin, end - begin);
    const size_t colon = line.find(':');
    char* const text = header_text_.data() + begin;
    text[line.size()] = '\0';
    // Only the operator chooses the proxy's credentials.
    if (is_forwarded_ && absl::StartsWithIgnoreCase(text, "Proxy-Authorization:")) continue;
    // "Name;" is how libcurl spells an empty value.
    if (begin < lines.size() && line.find_first_not_of(" \t", colon + 1) == line.npos) {
      text[colon] = ';';
      text[colon + 1] = '\0';
    }
    headers_.push_back({.data = text, .next = nullptr});
  }
  for (size_t i = 1; i < headers_.size(); ++i) headers_[i - 1].next = &headers_[i];
  Set(CURLOPT_HTTPHEADER, headers_.data());
}

void CurlLink::Send(const PushRequest& request, PushAnswerReader* reader) {
  reader_ = reader;
  result_.reset();
  has_early_response_ = false;
  Set(CURLOPT_REQUEST_TARGET,
      is_forwarded_ ? (SchemeAndAuthority(url_) + request.target).c_str() : request.target.c_str());
  SetHeaders(request.headers);
  body_bytes_ = request.body.has_value() ? request.body->bytes.size() : 0;
  if (request.body.has_value()) {
    Set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body_bytes_));
    // With a null pointer, libcurl would read the standard input.
    Set(CURLOPT_POSTFIELDS, body_bytes_ == 0 ? "" : request.body->bytes.data());
  } else {
    Set(CURLOPT_HTTPGET, 1L);
  }
  parts_.driver->Start(easy_, this);
}

curl_socket_t CurlLink::OnOpen(void* link, curlsocktype, curl_sockaddr* address) {
  auto* const self = static_cast<CurlLink*>(link);
  const int fd = self->is_established_ ? -1 : self->dial_.Open(&address->addr);
  if (fd < 0) {
    self->parts_.driver->Nudge(self->easy_);
    return CURL_SOCKET_BAD;
  }
  self->parts_.driver->Adopt(fd, self);
  return fd;
}

// With an https proxy, libcurl calls this for the proxy first, and then for the receiver.
CURLcode CurlLink::OnTlsContext(CURL*, void* context, void* link) {
  auto* const self = static_cast<CurlLink*>(link);
  const bool is_proxy = self->tls_layers_++ == 0 && self->has_tls_proxy();
  const PushTrust::Peer peer = {.host = is_proxy ? self->proxy_->url.host : self->url_.host,
                                .is_proxy = is_proxy,
                                .has_tls_proxy = self->has_tls_proxy()};
  return self->parts_.trust->Configure(peer, static_cast<SSL_CTX*>(context), &self->findings_)
             ? CURLE_OK
             : CURLE_SSL_CERTPROBLEM;
}

int CurlLink::OnEstablished(void* link, char*, char*, int, int) {
  auto* const self = static_cast<CurlLink*>(link);
  if (!self->is_established_) self->dial_.DemoteLosers();
  self->is_established_ = true;
  return CURL_PREREQFUNC_OK;
}

size_t CurlLink::OnHeadLine(char* bytes, size_t, size_t size, void* link) {
  auto* const self = static_cast<CurlLink*>(link);
  self->findings_ = {};
  const auto status = static_cast<uint32_t>(self->Get(CURLINFO_RESPONSE_CODE));
  return self->reader_->AddHeadLine({bytes, size}, status) ? size : 0;
}

size_t CurlLink::OnBody(char* bytes, size_t, size_t size, void* link) {
  static_cast<CurlLink*>(link)->reader_->AddBody({bytes, size});
  return size;
}

void CurlLink::OnTransferEnd(CURLcode result) {
  result_ = result;
  owner_->OnRequestEnd();
}

void CurlLink::OnStrayInput() {
  if (result_.has_value()) owner_->OnIdleInput();
}

// libcurl stops reading at the end of the response, but also at the end of the input. It does not
// say whether it has seen the last chunk, so chunks count only while the input is still open.
void CurlLink::OnOnlyWriting() {
  if (reader_->status_code() == 0) return;
  const std::optional<bool> has_length = has_reached_length();
  has_early_response_ = has_length.has_value() ? *has_length : !has_input_ended();
}

bool CurlLink::has_input_ended() const {
  curl_tlssessioninfo* tls = nullptr;
  curl_easy_getinfo(easy_, CURLINFO_TLS_SSL_PTR, &tls);
  if (tls != nullptr && tls->internals != nullptr &&
      (SSL_get_shutdown(static_cast<SSL*>(tls->internals)) & SSL_RECEIVED_SHUTDOWN) != 0) {
    return true;
  }
  char byte = 0;
  return recv(dial_.fd(), &byte, 1, MSG_PEEK) == 0;
}

void CurlLink::OnSocketClosed(int fd) {
  was_reset_ = is_established_ && parts_.driver->IsBroken(fd);
  dial_.OnClosed(fd, static_cast<int>(Get(CURLINFO_OS_ERRNO)));
  if (!is_established_ && !result_.has_value()) parts_.driver->Nudge(easy_);
}

bool CurlLink::is_connecting() const {
  if (is_established_) return false;
  if (!result_.has_value()) return !dial_.is_connected();
  return tls_layers_ == 0 &&
         (result_ == CURLE_COULDNT_CONNECT || result_ == CURLE_OPERATION_TIMEDOUT);
}

bool CurlLink::lacks_tunnel() const {
  const int64_t status = Get(CURLINFO_HTTP_CONNECTCODE);
  return !is_established_ && !tunnel_text_.empty() && !is_connecting() && status / 100 != 2 &&
         status != 407 && result_ != CURLE_PEER_FAILED_VERIFICATION &&
         result_ != CURLE_SSL_CONNECT_ERROR;
}

bool CurlLink::was_closed() const {
  // libcurl has tried to reconnect if it reports that it could not.
  return is_established_ && (result_ == CURLE_COULDNT_CONNECT || result_ == CURLE_GOT_NOTHING ||
                             result_ == CURLE_SEND_ERROR || result_ == CURLE_RECV_ERROR);
}

bool CurlLink::has_whole_response() const {
  // One step may read the response, and then fail to write.
  return result_ == CURLE_OK || has_early_response_ ||
         (result_ == CURLE_SEND_ERROR && has_reached_length().value_or(false));
}

std::optional<bool> CurlLink::has_reached_length() const {
  const int64_t length = Get(CURLINFO_CONTENT_LENGTH_DOWNLOAD_T);
  if (length < 0) return std::nullopt;
  return Get(CURLINFO_SIZE_DOWNLOAD_T) >= length;
}

bool CurlLink::has_withheld_body() const {
  return result_ == CURLE_OK && !was_reset_ &&
         std::cmp_less(Get(CURLINFO_SIZE_UPLOAD_T), body_bytes_);
}

// Bytes between two requests would pass for the response to the second.
bool CurlLink::is_reusable() const {
  return result_ == CURLE_OK && dial_.fd() >= 0 && !parts_.driver->HasInput(dial_.fd()) &&
         !has_withheld_body();
}

std::string CurlLink::Reason(const std::string& timeout) const {
  if (!result_.has_value()) return timeout;
  if (findings_.certificate_error != 0) return CertificateRefusal(findings_.certificate_error);
  if (absl::StrContains(error_, "wrong version number")) {
    return "the answer is not TLS. Does the receiver expect http://?";
  }
  if (result_ == CURLE_OUT_OF_MEMORY) {
    return "its Transfer-Encoding is not supported, or a line is too long";
  }
  // This goes first, because a status keeps only the start of the text.
  const char* const hint =
      findings_.misses_certificate ? "it asked for a client certificate (--push-cert); " : "";
  return absl::StrCat(hint, error_[0] == '\0' ? curl_easy_strerror(*result_) : error_);
}

std::string CurlLink::Failure(const std::string& timeout) const {
  const std::string reason = Reason(timeout);
  if (is_connecting()) {
    return absl::StrCat("could not connect to ", proxy_ == nullptr ? "" : "the proxy at ",
                        dial_.Failures(reason));
  }
  if (!is_established_) {
    const int64_t status = Get(CURLINFO_HTTP_CONNECTCODE);
    if (proxy_ == nullptr || status / 100 == 2) {
      return absl::StrCat("TLS with ", url_.authority, " failed: ", reason);
    }
    const std::string proxy = "the proxy " + proxy_->url.authority;
    if (status != 0) {
      return absl::StrCat(proxy, " refused a tunnel to ", tunnel_text_, " with status ", status);
    }
    return lacks_tunnel() ? absl::StrCat(proxy, " opened no tunnel to ", tunnel_text_, ": ", reason)
                          : absl::StrCat("TLS with ", proxy, " failed: ", reason);
  }
  if (!result_.has_value()) return timeout;
  const std::string peer = is_forwarded_ ? "the proxy " + proxy_->url.authority : url_.authority;
  if (result_ == CURLE_PARTIAL_FILE) return peer + " closed the connection";
  if (result_ == CURLE_OK || result_ == CURLE_GOT_NOTHING || result_ == CURLE_COULDNT_CONNECT) {
    return peer + " closed the connection without an answer";
  }
  return was_closed() ? absl::StrCat("lost the connection to ", peer, ": ", reason)
                      : "the answer is not HTTP/1.1: " + reason;
}

}  // namespace holdfast
