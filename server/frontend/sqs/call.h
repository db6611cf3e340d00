// One request to SQS's API: its parameters, its caller, the engine as that caller may use it, and
// its response.
//
// Thread-safety: the steps of a call run on any thread, one after the other. Interrupt may run at
// any time. Ownership: the callbacks of its steps share it.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_CALL_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_CALL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "server/api/failure.h"
#include "server/auth/caller.h"
#include "server/auth/confined_engine.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/login.h"
#include "server/auth/rules.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/frontend/sqs/sqs_api.h"
#include "server/frontend/sqs/wire/errors.h"
#include "server/frontend/sqs/wire/parameters.h"
#include "server/frontend/sqs/wire/protocol.h"
#include "server/frontend/sqs/wire/response_writer.h"
#include "server/net/http/http_message.h"
#include "server/net/http/text_converter.h"

namespace holdfast::sqs {

class Call;
using CallPtr = std::shared_ptr<Call>;

// Where a request names its queue.
enum class QueueSource : uint8_t {
  kUrl,       // the last segment of QueueUrl, or else of the path
  kName,      // QueueName
  kNone,      // it has none
  kByAction,  // `serve` finds the queue, and calls Call::Admit
};

// A row of the table in actions.h.
struct Action {
  std::string_view name;
  auth::Rule rule;  // needs the trait kMayWait for Call::Reserve
  QueueSource queue = QueueSource::kUrl;
  void (*serve)(const CallPtr&) = nullptr;
};

// What the actions keep between calls.
struct ActionState;

// What all calls of a node share.
struct Environment {
  explicit Environment(ApiOptions given);

  const ApiOptions options;
  ReturnPath returns;
  const std::shared_ptr<ActionState> state;
  mutable TextConverter converter;  // last, because its tasks use the others
};

Error ErrorOf(const Failure& failure);

class Call : public std::enable_shared_from_this<Call> {
 public:
  Call(const Environment* environment, HttpRequest request, HttpRespond respond);

  // Authenticates and parses the request, and starts its action.
  void Serve();
  // Ends a waiting Reserve, because the client has gone or lost its key. The first reason counts.
  void Interrupt(const Failure& why);

  const Environment& environment() const { return *environment_; }
  const HttpRequest& request() const { return request_; }
  Field parameter(std::string_view name) { return parameters_.root()[name]; }
  Parameters& parameters() { return parameters_; }
  // False once it has answered with the first error among the fields that were read.
  bool CheckParameters();
  // Frees the request before a long wait. Its fields and texts become invalid, as does UrlOf.
  void ForgetRequest();

  // As the client wrote it, so it may be any bytes. Empty only if the action has no queue.
  const std::string& queue() const { return queue_; }
  std::string UrlOf(std::string_view queue) const;
  std::string ArnOf(std::string_view queue) const;
  ClientKey client() const { return client_; }
  const auth::Caller& caller() const;

  // Checks the action's rule for this queue, and makes it the call's queue. False once it has
  // answered with a refusal. Actions call it only with QueueSource::kByAction.
  bool Admit(std::string_view queue);
  // Puts the call into the audit log, whatever its rule says.
  void Audit(std::string detail) { audit_detail_ = std::move(detail); }

  // REQUIRES, for these four: the call was admitted. Jobs of other queues are not found.
  Engine* engine();
  void Execute(CommandBody body, ExecuteDone done);
  // Lists the queues for which the caller has any permission.
  void ListQueues(QueueListQuery query, QueryDone done);
  // As Engine::Reserve, but Interrupt cancels it.
  void Reserve(ReserveRequest request, ExecuteDone done);
  std::optional<Failure> interruption() const;

  // Runs a step that reads, hashes or writes so many bytes: at once, or on another thread.
  template <class Step>
  void Convert(size_t bytes, Step step) const {
    environment_->converter.Run(bytes, std::move(step));
  }
  ResponseWriter NewResult(size_t expected_bytes = 0) const;

  // Exactly one of these ends the call. The first is for actions that have no result.
  void Reply();
  void Reply(ResponseWriter result);
  // The jobs go back if the call was interrupted, or if the response is not delivered.
  void Reply(ResponseWriter result, HandOut jobs);
  void Fail(const Error& error);
  void Fail(ErrorCode code, std::string message) { Fail(Error{code, std::move(message)}); }
  void Fail(const Failure& failure);
  void Fail(const absl::Status& status) { Fail(FailureOf(status)); }

 private:
  // Each of these returns false once it has answered with a refusal.
  bool ReadAction();
  bool AdmitNamedQueue();
  // For an error that the audit log already has, or does not need. Returns false.
  bool Refuse(const Error& error);
  auth::AuditRecord NewAuditRecord() const;
  void Record(std::string_view result) const;

  const Environment* const environment_;
  HttpRequest request_;
  const HttpRespond respond_;
  const ClientKey client_;
  const Protocol protocol_;
  Parameters parameters_;
  const Action* action_ = nullptr;
  std::string queue_;
  std::shared_ptr<const auth::Login> login_;  // nullptr: anonymous
  std::optional<auth::ConfinedEngine> confined_;
  std::optional<std::string> audit_detail_;  // nullopt: only a refusal is recorded

  mutable absl::Mutex mutex_;
  uint64_t reserves_ ABSL_GUARDED_BY(mutex_) = 0;
  ReserveId waiting_ ABSL_GUARDED_BY(mutex_);  // the latest
  std::optional<Failure> interruption_ ABSL_GUARDED_BY(mutex_);

  // The last member, so that its callback never finds the others destroyed.
  auth::Gatekeeper::Watch watch_;
};

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_CALL_H_
