// Writes IronMQ's responses. Each is a JSON object, and an error is {"msg": TEXT}.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_IRON_REPLY_H_
#define HOLDFAST_SERVER_FRONTEND_IRON_REPLY_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "queue/model/job.h"
#include "server/api/failure.h"
#include "server/engine/codec/payload_ref.h"
#include "server/net/http/http_message.h"

namespace holdfast::iron {

// Appends a JSON string. Each byte that is not UTF-8 becomes U+FFFD; false if there was one.
bool AppendQuoted(std::string_view text, std::string* out);
std::string Quoted(std::string_view text);
// Appends a comma, unless `out` ends with an opening bracket.
void AppendComma(std::string* out);
// Appends an object with a message's id, body and reserved_count, and leaves it open.
// Errors: DATA_LOSS.
absl::Status BeginMessage(const Job& job, const PayloadRef& payload, std::string* out);

HttpResponse JsonReply(int status, std::string json);
// Removes everything from `text` that looks like a token.
HttpResponse TextReply(int status, std::string_view text);
// The status is that of the outcome table. Where clients compare the text, it is IronMQ's.
HttpResponse FailureReply(const Failure& failure);

}  // namespace holdfast::iron

#endif  // HOLDFAST_SERVER_FRONTEND_IRON_REPLY_H_
