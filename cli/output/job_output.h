// Jobs and queues as text for people and JSON for programs. JSON keys are the proto's field
// names; a body that is not UTF-8 is given as "body_base64".

#ifndef HOLDFAST_CLI_OUTPUT_JOB_OUTPUT_H_
#define HOLDFAST_CLI_OUTPUT_JOB_OUTPUT_H_

#include <cstdio>
#include <nlohmann/json.hpp>
#include <string>

#include "proto/holdfast/v1/job.pb.h"
#include "proto/holdfast/v1/queue.pb.h"

namespace holdfast {

nlohmann::json WorkerIdentityJson(const v1::WorkerIdentity& worker);
nlohmann::json JobJson(const v1::Job& job);
nlohmann::json BatchJson(const v1::Batch& batch);
// "open", "closed" or "ended", and ", cancelled" if it was.
std::string BatchStateText(const v1::Batch& batch);
std::string BatchText(const v1::Batch& batch);
nlohmann::json RateLimitJson(const v1::RateLimit& rate);
// "10/1s, burst 3", or "none".
std::string RateLimitText(const v1::RateLimit& rate);
nlohmann::json QueueJson(const v1::Queue& queue);
// As StateText, but "suspended" for a job that waits for its children.
std::string JobStateText(const v1::Job& job);
// Several lines, each "name: value", without the body.
std::string JobText(const v1::Job& job);
// "TYPE: MESSAGE", or the one that says it all.
std::string ErrorText(const std::string& type, const std::string& message);
// One printable line, without its end: "failed: TimeoutError: no answer".
std::string FailureSummary(const v1::FailureRecord& record);
// The body and a line end. A terminal gets it without what it would obey, and so that no line can
// pass for one of ours; a file or another program gets it byte for byte.
void PrintBody(const std::string& body, std::FILE* out);
std::string QueueText(const v1::Queue& queue);
nlohmann::json DefaultsJson(const v1::QueueDefaults& defaults);
std::string DefaultsText(const v1::QueueDefaults& defaults);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_OUTPUT_JOB_OUTPUT_H_
