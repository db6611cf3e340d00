#include "tests/fuzz/caller.h"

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
  if (method.streaming) return 6;
  return method.service == "Holdfast" ? 2 : 1;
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
  Conversation call(shared_.nodes->channel(node), method.path, timeout,
                    [&](const std::string& answer) { Learn(method, answer); });
  for (uint64_t i = 0; i < messages; ++i) {
    const std::string message = NextMessage(method, static_cast<int>(i));
    shared_.log->Sent(logged.get(), message);
    if (!call.Send(message)) break;
    if (!method.streaming) continue;
    // Time for answers: the next message may be about jobs that they bring.
    if (!call.Listen(absl::Milliseconds(prng_.Below(50))) || !shared_.pacer->Next()) break;
  }
  End(&call);
  const grpc::Status status = call.Finish();
  const auto code = static_cast<absl::StatusCode>(status.error_code());
  shared_.log->Ended(logged.get(), absl::StatusCodeToString(code), status.error_message());
  // Without details it comes from gRPC.
  if (code == absl::StatusCode::kInternal && !status.error_details().empty()) {
    shared_.log->ShowsDefect(*logged);
  }
}

void Caller::End(Conversation* call) {
  const uint64_t way = prng_.Below(40);
  if (way == 0) return;
  if (way > 1) call->HalfClose();
  if (way > 3) return;
  call->Listen(absl::Milliseconds(prng_.Below(20)));
  call->Cancel();
}

}  // namespace holdfast::testing
