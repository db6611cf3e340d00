#include "tests/fuzz/caller.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "tests/fuzz/damage.h"

namespace holdfast::testing {
namespace {

constexpr int kStreamMessagesMax = 20;
// How often the guard may refuse a message before the call goes without.
constexpr int kTriesMax = 20;

// How often a method is called, compared to others.
int WeightOf(const Method& method) {
  if (method.streaming || method.has_many_answers) return 6;
  return method.service == "Holdfast" || method.service == kBasicService ? 2 : 1;
}

bool IsTakeover(const Api& api, const Method& method, const std::string& bytes) {
  const auto* const previous = method.input->FindFieldByName("previous_call");
  const std::unique_ptr<google::protobuf::Message> request = api.NewMessage(method.input);
  if (previous == nullptr || !request->ParseFromString(bytes)) return false;
  const auto* const fields = request->GetReflection();
  return fields->HasField(*request, previous) &&
         fields->FieldSize(*request, method.input->FindFieldByName("leases")) > 0;
}

}  // namespace

Caller::Caller(const SharedByCallers& shared, int number, uint64_t seed)
    : shared_(shared),
      number_(number),
      prng_(seed),
      maker_(shared.api, shared.seen, absl::StrCat("caller", number), Prng(seed + 1)) {
  for (const Method& method : shared_.api->methods()) {
    methods_.insert(methods_.end(), WeightOf(method), &method);
  }
}

void Caller::Run() {
  while (shared_.pacer->Next()) MakeCall(*methods_[prng_.Below(methods_.size())]);
}

void Caller::Learn(const Method& method, const std::string& answer) {
  const std::unique_ptr<google::protobuf::Message> message = shared_.api->NewMessage(method.output);
  if (!message->ParseFromString(answer)) return;
  shared_.seen->LearnAnswer(*message);
  shared_.log->Answered(*message);
}

std::string Caller::NextMessage(const Method& method, int position) {
  for (int i = 0; i < kTriesMax; ++i) {
    std::unique_ptr<google::protobuf::Message> message = maker_.Make(method, position);
    std::string bytes = message->SerializeAsString();
    if (prng_.Chance(1, 12)) bytes = Damage(std::move(bytes), &prng_);
    // What does not parse here is not executed by a node either.
    if (message->ParseFromString(bytes)) {
      if (!shared_.guard->Allows(method, *message)) continue;
      shared_.seen->LearnRequest(*message);
    }
    return bytes;
  }
  return "";
}

void Caller::MakeCall(const Method& method) {
  const auto node = static_cast<int>(prng_.Below(shared_.nodes->addresses().size()));
  const bool hurried = prng_.Chance(1, 15);
  const absl::Duration timeout =
      absl::Milliseconds(hurried ? prng_.Between(1, 30) : prng_.Between(1000, 4000));
  // A unary method gets one message, or once in a while none or two.
  uint64_t messages = method.streaming ? prng_.Between(1, kStreamMessagesMax) : 1;
  if (prng_.Chance(1, 200)) messages = prng_.Chance(1, 2) ? 0 : 2;

  const auto logged = shared_.log->Begin(number_, node, &method);
  bool is_takeover = false;
  Conversation call(shared_.nodes->channel(node), method.path, timeout,
                    [&](const std::string& answer) {
                      Learn(method, answer);
                      if (std::exchange(is_takeover, false)) shared_.log->TookOver();
                    });
  for (uint64_t i = 0; i < messages; ++i) {
    const std::string message = NextMessage(method, static_cast<int>(i));
    shared_.log->Sent(logged.get(), message);
    is_takeover = method.service == kBasicService && IsTakeover(*shared_.api, method, message);
    if (!call.Send(message)) break;
    if (!method.streaming) continue;
    // Time for answers: the next message may be about jobs that they bring.
    if (!call.Listen(absl::Milliseconds(prng_.Below(50))) || !shared_.pacer->Next()) break;
  }
  End(method, &call);
  const grpc::Status status = call.Finish();
  const auto code = static_cast<absl::StatusCode>(status.error_code());
  shared_.log->Ended(logged.get(), absl::StatusCodeToString(code), status.error_message());
  // Without details it comes from gRPC.
  if (code == absl::StatusCode::kInternal && !status.error_details().empty()) {
    shared_.log->ShowsDefect(*logged);
  }
}

void Caller::End(const Method& method, Conversation* call) {
  // A half-close does not end such a call, so most are cancelled.
  const bool is_endless = method.has_many_answers && !method.streaming;
  const uint64_t way = prng_.Below(40);
  if (way == 0) return;
  if (way > 1) call->HalfClose();
  if (way > (is_endless ? 33 : 3)) return;
  call->Listen(absl::Milliseconds(prng_.Below(is_endless ? 300 : 20)));
  call->Cancel();
}

}  // namespace holdfast::testing
