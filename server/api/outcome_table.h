// What every outcome of a command and every trouble of a node is called on each protocol: one
// table for all who answer clients, printed into docs/errors-and-limits.md.
//
// Two families of rows: outcomes (the command was committed and applied, and this came of it) and
// troubles (it was refused by a frontend, a node or the cluster, or nobody knows).
//
// Thread-safety: functions without state; the table is constant.

#ifndef HOLDFAST_SERVER_API_OUTCOME_TABLE_H_
#define HOLDFAST_SERVER_API_OUTCOME_TABLE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "queue/model/outcome.h"

namespace holdfast {

// What keeps a request from being carried out, besides its outcome.
enum class Trouble : uint8_t {
  kInvalidField = 0,  // a frontend refused a field
  kOverloaded = 1,    // certainly not executed: a bound of the node
  kDiskFull = 2,      // certainly not executed
  kUnavailable = 3,   // certainly not executed: starting, draining, not the leader
  kOutcomeUnknown = 4,
  kDataDamaged = 5,
  kInternal = 6,   // a defect
  kCancelled = 7,  // by the caller
  kDeadlineExceeded = 8,
  kRefused = 9,        // it does not fit what is there: a change of the cluster's members
  kChanged = 10,       // others changed the same meanwhile
  kNeedsUpgrade = 11,  // a feature that the cluster's level does not have yet
  kNotAuthenticated = 12,
  kNotPermitted = 13,
  kIdentityLimit = 14,
  kTokenNotFound = 15,
  kTokenExists = 16,
  kTaskNotFound = 17,
  kTooManyTasks = 18,
  kJobNotFinished = 19,
  kTaskRunning = 20,
};
inline constexpr int kTroubles = 21;

// A RESOURCE_EXHAUSTED status with a payload of this name is a kIdentityLimit.
// Its value is the limit, such as "50 stored jobs".
inline constexpr char kIdentityLimitPayload[] = "holdfast/identity-limit";

// How one outcome or trouble is told.
struct Answer {
  // gRPC: the status code (the same numbers as gRPC's), and the ErrorInfo reason, a name of
  // holdfast.v1.ErrorReason; empty iff the code is OK.
  absl::StatusCode status;
  std::string_view reason;
  // beanstalkd: the reply's first word; "-" where the protocol cannot meet it, "(command)" where
  // it depends on the command, "(closes)" where the connection is closed without a reply.
  std::string_view beanstalkd;
  // HTTP: the status code.
  int http;
  // One English sentence, the default message.
  std::string_view sentence;
  // How long a client shall wait before it repeats what was refused, if the engine has no other
  // opinion: it is told as google.rpc.RetryInfo. 0: waiting does not help, and nothing is told.
  int retry_after_ms = 0;

  bool ok() const { return status == absl::StatusCode::kOk; }
};

const Answer& AnswerFor(OutcomeCode code);
const Answer& AnswerFor(Trouble trouble);

// Which trouble a status of the engine or the cluster is. REQUIRES: !status.ok().
Trouble TroubleOf(const absl::Status& status);

// All rows, in the order of the documentation.
absl::Span<const Answer> OutcomeAnswers();
absl::Span<const Answer> TroubleAnswers();

// The table as Markdown, one row a line, rows of the same reason once.
std::string OutcomeTableMarkdown();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_OUTCOME_TABLE_H_
