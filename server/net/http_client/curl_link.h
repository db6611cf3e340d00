// A libcurl handle with one connection, to a receiver or through the proxy.
//
// Each link has its own connection cache and DNS cache, and connects only during its first request.
// So libcurl never resolves a name, reconnects, repeats a request or borrows another connection.
// It reads neither the environment nor .netrc, and follows no redirect.
//
// libcurl sees a request's path and query only as bytes to send. It cannot rewrite them, or quote
// them in an error.
//
// Thread-safety: loop-bound. Ownership: the parts, the URL and the owner outlive it.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_CURL_LINK_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_CURL_LINK_H_

#include <curl/curl.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/config/push_allow.h"
#include "server/net/http_client/answer_reader.h"
#include "server/net/http_client/curl_driver.h"
#include "server/net/http_client/push_dial.h"
#include "server/net/http_client/push_request.h"
#include "server/net/http_client/push_trust.h"
#include "server/net/http_client/push_url.h"

namespace holdfast {

class CurlLink final : private CurlDriver::Client {
 public:
  // Both methods may destroy the link.
  class Owner {
   public:
    virtual void OnRequestEnd() = 0;
    // Between requests, the receiver has sent something or closed the connection.
    virtual void OnIdleInput() = 0;

   protected:
    ~Owner() = default;
  };
  struct Way {
    const PushProxy* proxy = nullptr;         // null: connect directly
    std::vector<PushAddress> addresses = {};  // of the proxy, or else of the receiver
    // The address that the proxy must connect to. Without it, the proxy gets the URL's host.
    std::optional<PushAddress> tunnel_end = std::nullopt;
  };

  CurlLink(const PushClientParts* parts, const PushUrl* url, Way way, Owner* owner);
  // Closes the connection.
  ~CurlLink();
  CurlLink(const CurlLink&) = delete;
  CurlLink& operator=(const CurlLink&) = delete;

  // Returns before the request begins. REQUIRES: the link is new or reusable. The request's body
  // and `reader` outlive the request.
  void Send(const PushRequest& request, PushAnswerReader* reader);

  PushDial& dial() { return dial_; }
  // Connecting, the tunnel and TLS are done, so the receiver may have the request.
  bool is_established() const { return is_established_; }
  // The proxy was reached, but has not opened a tunnel. Another address may work.
  bool lacks_tunnel() const;
  // The request has failed because the connection was closed.
  bool was_closed() const;
  bool has_whole_response() const;
  // libcurl has stopped sending the body, although the receiver may still be reading it.
  bool has_withheld_body() const;
  bool is_forwarded() const { return is_forwarded_; }
  bool is_reusable() const;
  // Says why the response is missing or unfinished. `timeout` is the reason if the request runs.
  std::string Failure(const std::string& timeout) const;

 private:
  static curl_socket_t OnOpen(void* link, curlsocktype purpose, curl_sockaddr* address);
  static CURLcode OnTlsContext(CURL* easy, void* context, void* link);
  static int OnEstablished(void* link, char*, char*, int, int);
  static size_t OnHeadLine(char* bytes, size_t, size_t size, void* link);
  static size_t OnBody(char* bytes, size_t, size_t size, void* link);

  void OnTransferEnd(CURLcode result) override;
  void OnStrayInput() override;
  void OnOnlyWriting() override;
  void OnSocketClosed(int fd) override;
  bool IsSlow() const override { return !is_established_ && (url_.is_https || has_tls_proxy()); }

  template <class Value>
  void Set(CURLoption option, Value value);
  int64_t Get(CURLINFO number) const;
  void SetCallbacks();
  void SetTls();
  void SetProxy(const std::optional<PushAddress>& tunnel_end);
  void SetHeaders(const std::string& lines);
  bool has_tls_proxy() const { return proxy_ != nullptr && proxy_->url.is_https; }
  bool is_connecting() const;
  bool has_input_ended() const;
  // nullopt: the response states no length.
  std::optional<bool> has_reached_length() const;
  std::string Reason(const std::string& timeout) const;

  const PushClientParts& parts_;
  const PushUrl& url_;
  const PushProxy* const proxy_;
  Owner* const owner_;
  const bool is_forwarded_;  // the proxy reads the requests
  PushDial dial_;
  CURLSH* const caches_ = curl_share_init();
  CURL* const easy_ = curl_easy_init();
  std::vector<curl_slist*> lists_;  // of the options
  std::string tunnel_text_;         // empty: there is no tunnel
  int tls_layers_ = 0;              // that have begun
  bool is_established_ = false;
  PushTrust::Findings findings_;  // until the first response

  // The current request.
  std::string header_text_;
  std::vector<curl_slist> headers_;  // point into header_text_
  size_t body_bytes_ = 0;
  PushAnswerReader* reader_ = nullptr;
  std::optional<CURLcode> result_ = CURLE_OK;  // nullopt while it runs
  bool has_early_response_ = false;            // it has ended before the request
  bool was_reset_ = false;
  char error_[CURL_ERROR_SIZE] = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_CURL_LINK_H_
