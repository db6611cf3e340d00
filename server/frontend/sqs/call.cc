#include "server/frontend/sqs/call.h"

#include <span>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "queue/model/command.h"
#include "rpc/connection.h"
#include "server/api/outcome_table.h"
#include "server/auth/audit_log.h"
#include "server/auth/queue_lister.h"
#include "server/auth/secret.h"
#include "server/frontend/sqs/actions.h"
#include "server/frontend/sqs/authentication.h"
#include "server/frontend/sqs/http_reply.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/other_services.h"
#include "server/services/calls/worker_registry.h"

namespace holdfast::sqs {
namespace {

// Jobs in a response, which count as delivered unless the server learns otherwise.
struct JobsInResponse {
  explicit JobsInResponse(HandOut sent) : jobs(std::move(sent)) {}
  ~JobsInResponse() { jobs.MarkDelivered(); }

  HandOut jobs;
};

std::string_view LastSegmentOfUrl(std::string_view url) {
  while (url.ends_with('/')) url.remove_suffix(1);
  return url.substr(url.rfind('/') + 1);
}

// Whether the path is /ACCOUNT/NAME.
bool IsPathOfQueue(std::string_view path) {
  constexpr size_t kAccountEnd = 1 + 12;
  return path.find_first_not_of("0123456789", 1) == kAccountEnd && path[kAccountEnd] == '/' &&
         IsQueueName(path.substr(kAccountEnd + 1));
}

}  // namespace

Environment::Environment(ApiOptions given)
    : options(std::move(given)),
      returns(options.engine),
      state(NewActionState(options)),
      converter("http_sqs", options.pending_bytes_max) {}

Error ErrorOf(const Failure& failure) {
  const ErrorCode code = ErrorCodeOfReason(failure.answer->reason);
  if (code == ErrorCode::kQueueDoesNotExist) {
    // Some clients look for these words.
    return {code, absl::StrCat("The specified queue does not exist.",
                               failure.message.empty() ? "" : " ", failure.message)};
  }
  return {code, failure.message.empty() ? std::string(failure.answer->sentence) : failure.message};
}

Call::Call(const Environment* environment, HttpRequest request, HttpRespond respond)
    : environment_(environment),
      request_(std::move(request)),
      respond_(std::move(respond)),
      client_(reinterpret_cast<uintptr_t>(request_.connection.get())),
      protocol_(ProtocolOf(request_)) {}

void Call::Serve() {
  const ApiOptions& options = environment_->options;
  if (auto reply = ReplyForOtherService(options, request_)) return respond_(*std::move(reply));
  if (const auto error = Authenticate(options, request_, "sqs", &login_)) {
    Refuse(*error);
    return;
  }
  if (!ReadAction()) return;
  if (login_ != nullptr && action_->rule.Has(auth::kMayWait)) {
    watch_ = options.gatekeeper->WatchLogin(login_, action_->rule.action,
                                            [this](const Failure& why) { Interrupt(why); });
  }
  if (AdmitNamedQueue()) action_->serve(shared_from_this());
}

bool Call::ReadAction() {
  constexpr std::string_view kService = "AmazonSQS.";
  std::string_view name;
  if (protocol_ == Protocol::kJson) {
    parameters_.ReadJson(request_.body);
    name = request_.Header("X-Amz-Target");
    if (name.starts_with(kService)) action_ = FindAction(name.substr(kService.size()));
  } else if (request_.query.empty() && request_.body.empty()) {
    respond_(UnknownOperationReply());
    return false;
  } else {
    parameters_.ReadForm(request_.query);
    parameters_.ReadForm(request_.body);
    name = parameter("Action").Text().value_or("");
    // As in SQS, a queue's URL does not serve the actions of the whole account.
    const bool is_for_account = name == "CreateQueue" || name == "ListQueues";
    if (!is_for_account || !IsPathOfQueue(request_.path)) action_ = FindAction(name);
  }
  if (!CheckParameters()) return false;
  if (action_ != nullptr) return true;
  if (name.empty()) {
    return Refuse({ErrorCode::kMissingAction,
                   "The request must contain the parameter Action, or the header X-Amz-Target."});
  }
  return Refuse(
      {ErrorCode::kInvalidAction, absl::StrCat("The action ", Printable(name.substr(0, 100)),
                                               " is not valid for this endpoint.")});
}

bool Call::AdmitNamedQueue() {
  if (action_->queue == QueueSource::kByAction) return true;
  if (action_->queue == QueueSource::kNone) return Admit("");
  const bool is_url = action_->queue == QueueSource::kUrl;
  const Field field = parameter(is_url ? "QueueUrl" : "QueueName");
  std::string_view name = field.Text().value_or("");
  if (!CheckParameters()) return false;
  if (is_url) name = LastSegmentOfUrl(name.empty() ? std::string_view(request_.path) : name);
  if (!name.empty()) return Admit(name);
  if (is_url || !field.is_present()) return Refuse(MissingParameter(field.key()));
  return Refuse({ErrorCode::kInvalidParameterValue, "Queue name cannot be empty."});
}

bool Call::Admit(std::string_view queue) {
  // A name that is too long stays too long.
  queue_ = queue.substr(0, kQueueNameBytesMax + 1);
  const auth::Rule& rule = action_->rule;
  if (rule.IsAudited() && !audit_detail_) Audit("");
  if (login_ == nullptr) return true;
  const auth::Gatekeeper& gatekeeper = *environment_->options.gatekeeper;
  const std::string_view name = queue_;
  const std::span<const std::string_view> queues(&name, name.empty() ? 0 : 1);
  const size_t bytes = request_.body.size() + request_.query.size();
  if (const auto failure = gatekeeper.Admit(*login_, rule, queues, bytes)) {
    const Error error = ErrorOf(*failure);
    if (error.code != ErrorCode::kQueueDoesNotExist || action_->name != "CreateQueue") {
      return Refuse(error);
    }
    return Refuse({ErrorCode::kAccessDenied,
                   absl::StrCat("'", caller().name(),
                                "' lacks the permission manage:", Printable(name), ".")});
  }
  // As a scope, a name with a comma or a star would cover other queues. "," covers none.
  confined_.emplace(auth::ConfinedEngine::Options{.engine = environment_->options.engine,
                                                  .audit = gatekeeper.audit(),
                                                  .login = login_,
                                                  .action = rule.action,
                                                  .scope = IsValidQueueName(name) ? name : ","});
  return true;
}

bool Call::CheckParameters() {
  const std::optional<Error> error = parameters_.TakeError();
  if (error) Fail(*error);
  return !error;
}

void Call::ForgetRequest() {
  parameters_.Clear();
  // An assignment would leave the strings their buffers.
  const HttpRequest forgotten = std::move(request_);
  request_ = {};
  request_.connection = forgotten.connection;
  request_.loop = forgotten.loop;
}

std::string Call::UrlOf(std::string_view queue) const {
  const ApiOptions& options = environment_->options;
  std::string url = options.public_url;
  if (url.empty()) {
    url = request_.connection->tls || request_.is_from_https_page ? "https://" : "http://";
    url += request_.host.empty() ? "localhost" : request_.host;
  }
  url.append("/").append(options.account).append("/").append(queue);
  return url;
}

std::string Call::ArnOf(std::string_view queue) const {
  const ApiOptions& options = environment_->options;
  return absl::StrCat("arn:aws:sqs:", options.region, ":", options.account, ":",
                      std::string(queue));
}

const auth::Caller& Call::caller() const {
  return login_ == nullptr ? auth::Caller::Anonymous() : *login_->caller;
}

Engine* Call::engine() { return confined_ ? &*confined_ : environment_->options.engine; }

void Call::Execute(CommandBody body, ExecuteDone done) {
  engine()->Execute({.request = {}, .body = std::move(body), .scope = queue_}, std::move(done),
                    client_);
}

void Call::ListQueues(QueueListQuery query, QueryDone done) {
  auth::ListMatchingQueues(environment_->options.engine, caller().permissions().KnownPatterns(),
                           std::move(query), std::move(done));
}

// `done` may start the next reserve, or end the call, before the engine has returned this one's id.
void Call::Reserve(ReserveRequest request, ExecuteDone done) {
  const CallPtr alive = shared_from_this();
  if (WorkerRegistry* const workers = environment_->options.workers)
    workers->NotePoll(request.queues);
  uint64_t number = 0;
  {
    absl::MutexLock lock(&mutex_);
    number = ++reserves_;
  }
  const ReserveId id = engine()->Reserve(std::move(request), std::move(done));
  {
    absl::MutexLock lock(&mutex_);
    if (number == reserves_) waiting_ = id;
    if (!interruption_) return;
  }
  if (id != ReserveId()) environment_->options.engine->CancelReserve(id);
}

void Call::Interrupt(const Failure& why) {
  ReserveId waiting;
  {
    absl::MutexLock lock(&mutex_);
    if (!interruption_) interruption_ = why;
    waiting = waiting_;
  }
  if (waiting != ReserveId()) environment_->options.engine->CancelReserve(waiting);
}

std::optional<Failure> Call::interruption() const {
  absl::MutexLock lock(&mutex_);
  return interruption_;
}

ResponseWriter Call::NewResult(size_t expected_bytes) const {
  return {protocol_, action_->name, expected_bytes};
}

void Call::Reply() {
  Record("OK");
  respond_(ReplyWithoutResult(protocol_, action_->name));
}

void Call::Reply(ResponseWriter result) {
  Record("OK");
  respond_(ResultReply(protocol_, std::move(result)));
}

void Call::Reply(ResponseWriter result, HandOut jobs) {
  if (const std::optional<Failure> why = interruption()) {
    jobs.GiveBack();
    return Fail(*why);
  }
  HttpResponse response = ResultReply(protocol_, std::move(result));
  if (!jobs.empty()) {
    response.undelivered = [sent = std::make_shared<JobsInResponse>(std::move(jobs))] {
      sent->jobs.GiveBack();
    };
  }
  Record("OK");
  respond_(std::move(response));
}

void Call::Fail(const Error& error) {
  const auth::Gatekeeper* const gatekeeper = environment_->options.gatekeeper;
  if (error.code == ErrorCode::kAccessDenied && gatekeeper != nullptr) {
    gatekeeper->Refuse(NewAuditRecord(), auth::Refusal(Trouble::kNotPermitted, error.message));
  } else {
    Record(NamesOf(error.code).json_type);
  }
  Refuse(error);
}

void Call::Fail(const Failure& failure) { Fail(ErrorOf(failure)); }

bool Call::Refuse(const Error& error) {
  respond_(ErrorReply(protocol_, {error.code, auth::WithoutSecrets(error.message)}));
  return false;
}

auth::AuditRecord Call::NewAuditRecord() const {
  return {.identity = caller().name(),
          .peer = request_.connection->peer,
          .action = std::string(action_->rule.action),
          .queue = queue_,
          .detail = audit_detail_.value_or("")};
}

void Call::Record(std::string_view result) const {
  const auth::Gatekeeper* const gatekeeper = environment_->options.gatekeeper;
  if (!audit_detail_ || gatekeeper == nullptr) return;
  if (login_ == nullptr && !gatekeeper->audit()->has_file()) return;
  auth::AuditRecord record = NewAuditRecord();
  record.result = result;
  gatekeeper->audit()->RecordAction(std::move(record));
}

}  // namespace holdfast::sqs
