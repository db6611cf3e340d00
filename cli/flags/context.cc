#include "cli/flags/context.h"

#include <cstdio>
#include <cstdlib>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "cli/flags/missing_hints.h"
#include "cli/flags/pastable.h"
#include "cli/flags/queue_forms.h"
#include "cli/flags/tls_failure.h"
#include "cli/flags/typed_time.h"
#include "client/endpoint_list.h"

namespace holdfast {
namespace {

// gRPC reports a disagreement about TLS only as a broken connection.
void HintAtTls(const absl::Status& status, const ClientCredentials& credentials) {
  const auto says = [&status](const char* text) {
    return absl::StrContains(status.message(), text);
  };
  if (UsesTls(credentials)) {
    if (says("wrong version number")) std::fputs("holdfast: the port does not use TLS\n", stderr);
  } else if (says("Socket closed") || says("Connection reset")) {
    std::fputs("holdfast: the port may require TLS: add --ca FILE or --tls\n", stderr);
  }
}

}  // namespace

void CliContext::AddFlags(CLI::App* app) {
  app_ = app;
  app->add_option("--endpoint", endpoint_,
                  "HOST:PORT of a node, or of several nodes, separated by commas: the first one "
                  "that answers is used")
      ->envname("HOLDFAST_ENDPOINT")
      ->capture_default_str()
      ->check([](const std::string& text) {
        const auto parsed = ParseEndpoints(text);
        return parsed.ok() ? std::string() : Printable(std::string(parsed.status().message()));
      });
  app->add_option("--format", format_, "Output format: text, or json for programs")
      ->capture_default_str()
      ->check(CLI::IsMember({"text", "json"}));
  app->add_option("--timeout", timeout_, "How long to wait for an answer, including retries")
      ->capture_default_str()
      ->check([](const std::string& text) {
        const auto parsed = ParseDuration(text);
        return parsed.ok() ? std::string() : std::string(parsed.status().message());
      });
  app->add_option("--warnings", warnings_,
                  "What a warning does: warn, or error to reject its call, for tests and scripts")
      ->envname("HOLDFAST_WARNINGS")
      ->capture_default_str()
      ->check([](const std::string& text) {
        return std::string(ParseWarningMode(text).status().message());
      });
  app->add_option("--silence-warnings", silenced_warnings_,
                  "Codes of warnings to neither show nor reject, separated by commas")
      ->envname("HOLDFAST_SILENCE_WARNINGS")
      ->type_name("CODES")
      ->join();
  app->add_option("--accept", accepted_guards_,
                  "Codes of the guards to override, separated by commas. A guard's error "
                  "names its code")
      ->envname("HOLDFAST_ACCEPT")
      ->type_name("CODES")
      ->join();
  credentials_.AddTo(app);
  AddQueueForms(app, this);
}

void AddStale(CLI::App* app, bool* stale) {
  app->add_flag("--stale", *stale,
                "Read the node's own copy, which may be out of date, without asking the leader");
}

Client& CliContext::client() {
  if (client_ == nullptr) {
    Client::Options options;
    options.endpoint = endpoint_;
    options.timeout = *ParseDuration(timeout_);
    options.follow_leaders = false;  // a short command would open a second connection for nothing
    options.warnings = *ParseWarningMode(warnings_);
    options.silence_warnings = silenced_warnings_;
    options.accept = accepted_guards_;
    options.on_notice = [](const std::string& text) {
      std::fprintf(stderr, "holdfast: %s\n", Printable(text).c_str());
    };
    if (absl::StatusOr<ClientCredentials> credentials = credentials_.Load(); credentials.ok()) {
      options.credentials = *std::move(credentials);
      if (UsesTls(options.credentials)) CollectTlsErrors();
    } else {
      Misuse(credentials.status());
      credentials_unusable_ = true;
      // Without an endpoint, nothing can be sent in plaintext or anonymously instead.
      options.endpoint.clear();
    }
    client_ = std::make_unique<Client>(options);
  }
  return *client_;
}

void CliContext::NeverRejectWarnings() {
  CHECK(client_ == nullptr);
  warnings_ = "warn";
}

std::unique_ptr<ClientWarnings> CliContext::TakeOverWarnings(const std::string& codes) {
  CHECK(client_ == nullptr);
  auto own =
      std::make_unique<ClientWarnings>(ClientWarnings::Options{.mode = *ParseWarningMode(warnings_),
                                                               .silenced = silenced_warnings_,
                                                               .accepted = accepted_guards_});
  absl::StrAppend(&silenced_warnings_, ",", codes);
  return own;
}

void CliContext::Accept(const WarningKind& kind) {
  accepted_guards_.append(",").append(kind.code);
  client_ = nullptr;
}

bool CliContext::Warn(const WarningKind& kind, const std::string& queue,
                      const std::string& detail) {
  const absl::Status status = client().warnings()->LogOrReject(kind, queue, detail);
  if (!status.ok()) Fail(status);
  return status.ok();
}

void CliContext::Fail(const absl::Status& status) {
  if (credentials_unusable_) return;
  const bool unreachable =
      absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsUnknown(status);
  const std::string reason = DetailsOf(status).reason;
  std::fprintf(stderr, "holdfast: %s%s%s%s\n",
               Pastable(Printable(std::string(status.message()))).c_str(),
               reason.empty() ? "" : " [", reason.c_str(), reason.empty() ? "" : "]");
  // With a reason a node has answered.
  if (reason.empty() && !IsForeign(status) &&
      (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status))) {
    std::string why = client_ == nullptr ? "" : WhyTlsFails(status, client_->options());
    bool may_be_slow = false;  // A node that waits for a slow commit does not respond in time.
    if (why.empty()) {
      why = absl::StrCat("no answer from ", endpoint_,
                         ". Is a node running there? Set its address with "
                         "--endpoint or HOLDFAST_ENDPOINT");
      may_be_slow = absl::IsDeadlineExceeded(status);
    }
    std::fprintf(stderr, "holdfast: %s\n", Printable(why).c_str());
    if (client_ != nullptr) HintAtTls(status, client_->options().credentials);
    if (may_be_slow) {
      std::fprintf(stderr, "holdfast: if a node runs at %s, look for a slow disk or overload: %s\n",
                   Printable(endpoint_).c_str(), Pastable("holdfast problems").c_str());
    }
  }
  if (absl::IsUnauthenticated(status)) {
    std::fprintf(stderr, "holdfast: pass a valid token with --token-file or HOLDFAST_TOKEN\n");
  }
  ExplainOnce(reason);
  SetExit(unreachable ? kExitUnreachable : kExitRefused);
}

void CliContext::ExplainOnce(const std::string& reason) {
  if (has_explained_ || app_ == nullptr || !reason.ends_with("_NOT_FOUND")) return;
  has_explained_ = true;
  if (reason == "QUEUE_NOT_FOUND") ExplainMissingQueue(this);
  if (reason == "JOB_NOT_FOUND" || reason == "TASK_NOT_FOUND") ExplainMissingItem(this);
  if (reason == "BATCH_NOT_FOUND" || reason == "SCHEDULE_NOT_FOUND") SayIfQueueIsMissing(this);
}

void CliContext::Misuse(const absl::Status& status) {
  std::fprintf(stderr, "holdfast: %s\n",
               Pastable(Printable(std::string(status.message()))).c_str());
  SetExit(kExitUsage);
}

void CliContext::FailItem(const std::string& what, const google::rpc::Status& error) {
  const absl::Status status = FromRpcStatus(error);
  const std::string reason = DetailsOf(status).reason;
  std::fprintf(stderr, "holdfast: %s: %s%s%s%s\n", Printable(what).c_str(),
               Pastable(Printable(std::string(status.message()))).c_str(),
               reason.empty() ? "" : " [", reason.c_str(), reason.empty() ? "" : "]");
  ExplainOnce(reason);
  SetExit(kExitRefused);
}

std::string CliContext::Pastable(const std::string& text) const {
  if (app_ == nullptr) return text;
  std::string flags;
  for (const std::string flag :
       {"--endpoint", "--tls", "--ca", "--cert", "--key", "--server-name", "--token-file"}) {
    const CLI::Option* const option = app_->get_option(flag);
    if (option->empty()) continue;
    const std::string& value = option->results().back();
    // The next command inherits the environment.
    const char* const inherited = std::getenv(option->get_envname().c_str());
    if (inherited != nullptr && value == inherited) continue;
    absl::StrAppend(&flags, " ", flag, flag == "--tls" ? "=" : " ", ShellWord(value));
  }
  return WithConnectionFlags(text, flags);
}

void CliContext::Say(const std::string& line) const {
  if (json()) return;
  std::puts(line.c_str());
  std::fflush(stdout);
}

void CliContext::PrintJson(const nlohmann::json& json) const {
  const std::string text = json.dump(2, ' ', false, nlohmann::json::error_handler_t::replace);
  std::printf("%s\n", PrintableJson(text).c_str());
}

CLI::Option* AddDuration(CLI::App* app, const std::string& flag,
                         std::optional<absl::Duration>* value, const std::string& help) {
  return app
      ->add_option_function<std::string>(
          flag, [value](const std::string& text) { *value = *ParseDuration(text); }, help)
      ->type_name("DURATION")
      ->check([](const std::string& text) {
        const auto parsed = ParseDuration(text);
        return parsed.ok() ? std::string() : std::string(parsed.status().message());
      });
}

CLI::Option* AddTimeOption(CLI::App* app, const std::string& flag, std::optional<absl::Time>* value,
                           const std::string& help) {
  return app
      ->add_option_function<std::string>(
          flag, [value](const std::string& text) { *value = *ParseTypedTime(text); },
          help + ", such as '2027-03-27 09:30' (local time) or 2027-03-27T09:30:00Z")
      ->type_name("TIME")
      ->check([](const std::string& text) {
        return std::string(ParseTypedTime(text).status().message());
      });
}

}  // namespace holdfast
