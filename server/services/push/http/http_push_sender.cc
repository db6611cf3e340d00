#include "server/services/push/http/http_push_sender.h"

#include <cstdint>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/log_limit.h"
#include "queue/model/job_note.h"
#include "server/engine/codec/payload_codec.h"
#include "server/net/http_client/answer_reader.h"
#include "server/net/http_client/curl_driver.h"
#include "server/net/http_client/push_pool.h"
#include "server/net/http_client/push_request.h"
#include "server/net/http_client/push_resolver.h"
#include "server/net/http_client/push_trust.h"
#include "server/net/http_client/push_url.h"
#include "server/services/push/http/request_writer.h"

namespace holdfast {

// Everything that lives on the thread.
class HttpPushSender::Worker {
 public:
  Worker(EventLoop* loop, Options options, std::string base_url)
      : loop_(loop),
        allowed_(std::move(options.allowed)),
        writer_({.cluster_id = std::move(options.cluster_id), .base_url = std::move(base_url)}),
        proxy_(std::move(options.proxy)),
        trust_(std::move(options.more_roots), PushTrust::SystemRoots::kTrust,
               std::move(options.client_certificate)),
        resolver_(loop, std::move(options.make_names)),
        driver_(loop),
        pool_({.loop = loop,
               .driver = &driver_,
               .resolver = &resolver_,
               .trust = &trust_,
               .proxy = proxy_.has_value() ? &*proxy_ : nullptr,
               .allowed = &allowed_,
               .refusals = &refusals_,
               .places = options.places},
              options.connections_max) {}

  void Send(PushAttempt attempt, PushAnswered done) {
    const PushSettings& settings = *attempt.settings;
    const absl::StatusOr<PushUrl> url = ParsePushUrl(settings.subscribers[attempt.subscriber].url);
    if (!url.ok()) {
      return std::move(done)({.text = absl::StrCat("not sent: the URL ", url.status().message())});
    }
    const absl::StatusOr<PayloadView> payload = DecodePayload(attempt.payload.bytes);
    if (!payload.ok()) return std::move(done)({.text = "not sent: the job's payload is damaged"});
    const auto unix_seconds = static_cast<uint64_t>(loop_->WallMicros() / 1'000'000);
    PushRequest request = {
        .target = url->target,
        .headers = writer_.Head(attempt, *url, *payload, unix_seconds),
        .body =
            PushRequest::Body{.owner = std::move(attempt.payload.owner), .bytes = payload->body},
        .timeout = settings.timeout,
        .deadline_micros = loop_->MonotonicMicros() + settings.timeout.micros(),
        .success_bytes_max =
            attempt.wants_result ? kResultBytesMax : PushAnswerReader::kTextBytesMax,
        .done = std::move(done)};
    pool_.Send(*url, std::move(request));
  }

 private:
  EventLoop* const loop_;
  const PushAllowList allowed_;
  LogLimit refusals_;
  PushRequestWriter writer_;
  const std::optional<PushProxy> proxy_;
  PushTrust trust_;
  PushResolver resolver_;
  CurlDriver driver_;
  PushPool pool_;
};

HttpPushSender::HttpPushSender(Options options) : options_(std::move(options)) {}

HttpPushSender::~HttpPushSender() { Stop(); }

void HttpPushSender::SetBaseUrl(std::string url) { base_url_ = std::move(url); }

void HttpPushSender::Send(PushAttempt attempt, PushAnswered done) {
  {
    absl::MutexLock lock(&mutex_);
    if (!is_stopped_) {
      return loop_.Post([this, loop = loop_.Get(), attempt = std::move(attempt),
                         done = std::move(done)]() mutable {
        if (worker_ == nullptr) {
          worker_ = std::make_unique<Worker>(loop, std::move(options_), std::move(base_url_));
        }
        worker_->Send(std::move(attempt), std::move(done));
      });
    }
  }
  std::move(done)({.text = "the node is stopping", .is_unsent = true});
}

void HttpPushSender::Stop() {
  {
    absl::MutexLock lock(&mutex_);
    is_stopped_ = true;
  }
  loop_.Stop([this] { worker_.reset(); });
}

}  // namespace holdfast
