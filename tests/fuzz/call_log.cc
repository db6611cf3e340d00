#include "tests/fuzz/call_log.h"

#include <google/protobuf/text_format.h>

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace holdfast::testing {
namespace {

namespace pb = google::protobuf;

constexpr size_t kCallsMax = 500;
constexpr size_t kMessagesMax = 100;
constexpr size_t kShownBytesMax = 2000;

// As text if it is a message, otherwise as hexadecimal digits.
std::string Show(const Api& api, const Method& method, const std::string& bytes) {
  const std::unique_ptr<pb::Message> message = api.NewMessage(method.input);
  const bool whole = message->ParseFromString(bytes);
  std::string text =
      whole ? message->ShortDebugString() : "damaged, hex " + absl::BytesToHexString(bytes);
  if (text.size() > kShownBytesMax) {
    text = absl::StrCat(text.substr(0, kShownBytesMax), "... (", bytes.size(), " bytes in all)");
  }
  return text;
}

}  // namespace

std::shared_ptr<CallLog::Call> CallLog::Begin(int caller, int node, const Method* method) {
  const auto call = std::make_shared<Call>(
      Call{.begin = absl::Now(), .caller = caller, .node = node, .method = method});
  const absl::MutexLock lock(&mutex_);
  ++calls_;
  last_.push_back(call);
  if (last_.size() > kCallsMax) last_.pop_front();
  return call;
}

void CallLog::Sent(Call* call, const std::string& message) {
  const absl::MutexLock lock(&mutex_);
  if (call->messages.size() < kMessagesMax) call->messages.push_back(message);
}

void CallLog::Ended(Call* call, const std::string& code, const std::string& message) {
  const absl::MutexLock lock(&mutex_);
  call->end = message.empty() ? code : absl::StrCat(code, ": ", message);
  ++ends_[call->method->path][code];
}

void CallLog::ShowsDefect(const Call& call) {
  const absl::MutexLock lock(&mutex_);
  if (defect_.empty()) defect_ = Describe(call);
}

std::string CallLog::defect() const {
  const absl::MutexLock lock(&mutex_);
  return defect_;
}

void CallLog::CountItems(const pb::Message& answer) {
  std::vector<const pb::FieldDescriptor*> fields;
  const pb::Reflection* const reflection = answer.GetReflection();
  reflection->ListFields(answer, &fields);
  for (const pb::FieldDescriptor* field : fields) {
    if (field->message_type() == nullptr || !field->is_repeated()) continue;
    // Results are what can have an error.
    const pb::FieldDescriptor* const error = field->message_type()->FindFieldByName("error");
    for (int i = 0; i < reflection->FieldSize(answer, field); ++i) {
      const pb::Message& item = reflection->GetRepeatedMessage(answer, field, i);
      if (error == nullptr) continue;
      ++(item.GetReflection()->HasField(item, error) ? items_refused_ : items_done_);
      CountItems(item);
    }
  }
}

void CallLog::Answered(const pb::Message& answer) {
  const absl::MutexLock lock(&mutex_);
  CountItems(answer);
}

uint64_t CallLog::calls() const {
  const absl::MutexLock lock(&mutex_);
  return calls_;
}

uint64_t CallLog::items_done() const {
  const absl::MutexLock lock(&mutex_);
  return items_done_;
}

uint64_t CallLog::items_refused() const {
  const absl::MutexLock lock(&mutex_);
  return items_refused_;
}

void CallLog::TookOver() {
  const absl::MutexLock lock(&mutex_);
  ++takeovers_;
}

uint64_t CallLog::takeovers() const {
  const absl::MutexLock lock(&mutex_);
  return takeovers_;
}

std::string CallLog::Describe(const Call& call) const {
  std::string text = absl::StrFormat("%9.3f s, caller %d, node %d, %s: %s\n",
                                     absl::ToDoubleSeconds(call.begin - begin_), call.caller,
                                     call.node + 1, call.method->path, call.end);
  for (const std::string& message : call.messages) {
    absl::StrAppend(&text, "    ", Show(*api_, *call.method, message), "\n");
  }
  return text;
}

std::string CallLog::Last(size_t count) const {
  const absl::MutexLock lock(&mutex_);
  std::string text;
  for (size_t i = last_.size() - std::min(count, last_.size()); i < last_.size(); ++i) {
    text += Describe(*last_[i]);
  }
  return text;
}

std::string CallLog::Summary() const {
  const absl::MutexLock lock(&mutex_);
  std::string text;
  for (const auto& [method, codes] : ends_) {
    absl::StrAppend(&text, "  ", method, ":");
    for (const auto& [code, count] : codes) absl::StrAppend(&text, " ", code, " ", count);
    absl::StrAppend(&text, "\n");
  }
  absl::StrAppend(&text, calls_, " calls; of jobs, leases and messages ", items_done_, " done, ",
                  items_refused_, " refused; ", takeovers_, " takeovers\n");
  return text;
}

}  // namespace holdfast::testing
