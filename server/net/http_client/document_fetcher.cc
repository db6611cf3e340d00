#include "server/net/http_client/document_fetcher.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "base/version.h"
#include "server/net/http_client/curl_driver.h"
#include "server/net/http_client/push_connection.h"
#include "server/net/http_client/push_request.h"
#include "server/net/http_client/push_trust.h"
#include "server/net/http_client/push_url.h"
#include "server/net/tls/pem.h"

namespace holdfast {
namespace {

absl::StatusOr<PushUrl> ParseDocumentUrl(const std::string& text) {
  absl::StatusOr<PushUrl> url = ParsePushUrl(text);
  if (!url.ok())
    return absl::InvalidArgumentError(absl::StrCat("the URL ", url.status().message()));
  if (!url->credentials.empty())
    return absl::InvalidArgumentError("the URL must not have a user name or a password");
  if (!url->is_https && url->host != "localhost" && url->host != "127.0.0.1" && url->host != "::1")
    return absl::InvalidArgumentError(
        "the URL must begin with https://, unless its host is localhost");
  return url;
}

absl::StatusOr<std::string> HeadersOfFetch(const PushUrl& url, const std::string& token_file) {
  std::string headers = absl::StrCat("Host: ", url.authority, "\r\nUser-Agent: Holdfast/", kVersion,
                                     "\r\nAccept: application/json, */*\r\n"
                                     "Accept-Encoding: identity\r\nConnection: close\r\n");
  if (token_file.empty()) return headers;
  ASSIGN_OR_RETURN(const PemFile file, PemFile::Read(token_file));
  const absl::string_view token = absl::StripAsciiWhitespace(file.text);
  if (token.empty() || !std::all_of(token.begin(), token.end(), absl::ascii_isgraph))
    return absl::InvalidArgumentError(file.name + " must hold one token and nothing else");
  return absl::StrCat(headers, "Authorization: Bearer ", token, "\r\n");
}

absl::StatusOr<std::string> DocumentIn(PushAnswer answer, const DocumentFetcher::Options& options) {
  if (answer.status_code == 0)
    return absl::UnavailableError(
        absl::StrReplaceAll(answer.text, {{"--push-ca", options.ca_flag},
                                          {" (--push-cert)", ""},
                                          {" did not end", " is incomplete"}}));
  // The body of an error stays out of the log, because it may repeat the token.
  if (answer.status_code != 200) {
    return absl::UnavailableError(
        absl::StrCat("the server answered with status ", answer.status_code,
                     answer.status_code / 100 == 3 ? ". Use the URL to which it redirects" : ""));
  }
  if (!answer.is_cut) return std::move(answer.text);
  if (answer.text.size() < options.bytes_max)
    return absl::UnavailableError("the answer is incomplete");
  return absl::UnavailableError("the answer is larger than " + SizeText(options.bytes_max));
}

}  // namespace

// Everything that lives on the thread.
class DocumentFetcher::Worker {
 public:
  Worker(EventLoop* loop, Options options)
      : options_(std::move(options)),
        resolver_(loop, options_.make_names),
        driver_(loop),
        parts_{.loop = loop,
               .driver = &driver_,
               .resolver = &resolver_,
               .proxy = options_.proxy.has_value() ? &*options_.proxy : nullptr} {}

  // After an error, it does not call `done`.
  absl::Status Start(const Done& done) {
    Abort();
    ASSIGN_OR_RETURN(const PushUrl url, ParseDocumentUrl(options_.url));
    ASSIGN_OR_RETURN(std::string headers, HeadersOfFetch(url, options_.token_file));
    RETURN_IF_ERROR(LoadRoots());
    connection_ = std::make_shared<PushConnection>(
        &parts_, url, PushConnection::Hooks{.on_idle = [] {}, .on_end = [] {}});
    connection_->Start({.target = url.target,
                        .headers = std::move(headers),
                        .timeout = LogDuration::Micros(kTimeoutMicros),
                        .deadline_micros = parts_.loop->MonotonicMicros() + kTimeoutMicros,
                        .success_bytes_max = options_.bytes_max,
                        .done = [this, done](PushAnswer answer) {
                          done(DocumentIn(std::move(answer), options_));
                        }});
    return absl::OkStatus();
  }

  void Abort() {
    if (connection_ != nullptr) std::exchange(connection_, nullptr)->Abort();
  }

 private:
  absl::Status LoadRoots() {
    if (!options_.ca_file.empty()) {
      ASSIGN_OR_RETURN(const PemFile file, PemFile::Read(options_.ca_file));
      ASSIGN_OR_RETURN(CertificateList roots, file.Certificates());
      parts_.trust = &trust_.emplace(std::move(roots), PushTrust::SystemRoots::kIgnore);
    } else if (!trust_.has_value()) {
      parts_.trust = &trust_.emplace(CertificateList());
    }
    return absl::OkStatus();
  }

  const Options options_;
  PushResolver resolver_;
  std::optional<PushTrust> trust_;
  CurlDriver driver_;
  PushClientParts parts_;
  std::shared_ptr<PushConnection> connection_;
};

absl::Status DocumentFetcher::Check(const Options& options) {
  ASSIGN_OR_RETURN(const PushUrl url, ParseDocumentUrl(options.url));
  if (!options.ca_file.empty()) {
    ASSIGN_OR_RETURN(const PemFile file, PemFile::Read(options.ca_file));
    if (const auto roots = file.Certificates(); !roots.ok()) return roots.status();
  }
  return HeadersOfFetch(url, options.token_file).status();
}

DocumentFetcher::DocumentFetcher(Options options) {
  loop_.Post([this, options = std::move(options)] {
    worker_ = std::make_unique<Worker>(&loop_, options);
  });
}

DocumentFetcher::~DocumentFetcher() {
  loop_.Post([this] {
    worker_->Abort();
    worker_.reset();
  });
  loop_.Stop();
}

void DocumentFetcher::Fetch(Done done) {
  loop_.Post([this, done = std::move(done)] {
    if (const absl::Status status = worker_->Start(done); !status.ok()) done(status);
  });
}

}  // namespace holdfast
