#include "server/auth/confined_engine.h"

#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "queue/model/option_table.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/testing/fake_engine.h"

namespace holdfast::auth {
namespace {

// Returns the refusal's message, or "" if the command reached the engine.
std::string RefusalOfCommand(const std::string& allow, CommandBody body, Limits limits = {}) {
  FakeEngine engine;
  engine.on_command = [](const DecodedCommand&) { return ExecuteResult(); };
  AuditLog audit("");
  auto login = std::make_shared<Login>();
  login->caller = std::make_shared<Caller>(
      Caller::Profile{.name = "c", .permissions = *Permissions::Parse({allow}), .limits = limits});
  ConfinedEngine confined(
      {.engine = &engine, .audit = &audit, .login = login, .action = "test", .scope = ""});
  std::promise<std::string> promise;
  std::future<std::string> refusal = promise.get_future();
  confined.Execute(
      {.request = {}, .body = std::move(body)},
      [promise = std::move(promise)](const ExecuteResult& result) mutable {
        promise.set_value(std::string(result.status.message()));
      },
      kNoClient);
  return refusal.get();
}

TEST(ConfinedEngineTest, AProducerCanCreateAQueueButNeitherChangeItNorMakeItPush) {
  ConfigureQueueCommand command = {
      .queue = "q", .presence = Presence::kAbsent, .fields = kAllQueueOptionFields};
  EXPECT_EQ(RefusalOfCommand("enqueue:q", command), "");
  EXPECT_EQ(RefusalOfCommand("work:q", command), "'c' lacks the permission manage:q.");

  command.options.dead_letter_queue = "dead";
  EXPECT_EQ(RefusalOfCommand("enqueue:q", command), "'c' lacks the permission enqueue:dead.");

  command.options = {};
  const std::string settings = EncodePushSettings({});
  command.push = settings;
  EXPECT_EQ(RefusalOfCommand("enqueue:q,work:q", command), "'c' lacks the permission manage:q.");

  command.push.reset();
  for (const Presence presence : {Presence::kAny, Presence::kPresent}) {
    command.presence = presence;
    EXPECT_EQ(RefusalOfCommand("enqueue:q", command), "'c' lacks the permission manage:q.");
    EXPECT_EQ(RefusalOfCommand("manage:q", command), "");
  }
}

TEST(ConfinedEngineTest, PushSettingsNeedWorkAndEachTarget) {
  const std::string settings = EncodePushSettings(
      {.subscribers = {{.name = "copy", .queue = "copy"}}, .error_queue = "errors"});
  const ConfigureQueueCommand command = {.queue = "q", .push = settings};
  EXPECT_EQ(RefusalOfCommand("manage:q,enqueue:*", command), "'c' lacks the permission work:q.");
  EXPECT_EQ(RefusalOfCommand("manage:q,work:q,enqueue:copy", command),
            "'c' lacks the permission enqueue:errors.");
  EXPECT_EQ(RefusalOfCommand("manage:q,work:q,enqueue:errors", command),
            "'c' lacks the permission enqueue:copy.");
  EXPECT_EQ(RefusalOfCommand("manage:q,work:q,enqueue:copy,enqueue:errors", command), "");
  EXPECT_EQ(RefusalOfCommand("manage:q", ConfigureQueueCommand{.queue = "q", .push = ""}), "");
}

TEST(ConfinedEngineTest, WorkflowsMayUseTwiceTheStorageLimits) {
  const auto passes = [](const CompleteCommand& command, Limits limits) {
    return RefusalOfCommand("work:q,enqueue:q", command, limits).empty();
  };
  CompleteCommand command = {.held = {JobId(1), LeaseToken(1)}, .mode = CompleteMode::kSuspend};
  std::deque<std::string> parts;
  for (const char* const name : {"a", "b", "c"}) {
    EXPECT_TRUE(passes(command, {.stored_jobs = 1}));
    const std::string& bytes =
        parts.emplace_back(EncodeChild(JobRole::kChild, "q", JobId(1), name));
    command.follow_ups.push_back(DecodeAddressedJob(bytes).value());
    command.steps.push_back(
        parts.emplace_back(EncodeStep({.kind = StepKind::kCall, .name = name, .queue = "q"})));
  }
  EXPECT_FALSE(passes(command, {.stored_jobs = 1}));
  command.steps.pop_back();  // so the last child is resent
  EXPECT_TRUE(passes(command, {.stored_jobs = 1}));

  command.follow_ups.clear();
  command.steps.assign(2, parts.emplace_back(EncodeStep({.kind = StepKind::kValue, .name = "v"})));
  const uint64_t half = CountedBytesOfStep(command.steps.front());
  for (const CompleteMode mode : {CompleteMode::kContinue, CompleteMode::kFail}) {
    command.mode = mode;
    EXPECT_TRUE(passes(command, {.stored_bytes = half}));
    EXPECT_FALSE(passes(command, {.stored_bytes = half - 1}));
  }
}

TEST(RequestOfCaller, CallersDoNotShareSlots) {
  const auto slot_of = [](const char* name, uint64_t number) {
    const Caller caller(
        Caller::Profile{.name = name, .permissions = *Permissions::Parse({"work:q"})});
    return RequestOfCaller({.session = {}, .digest_low = number, .slot = {1, 2, number}}, caller)
        .slot;
  };
  EXPECT_NE(slot_of("a", 1).digest_low, slot_of("b", 1).digest_low);
  EXPECT_EQ(slot_of("a", 1).digest_low, slot_of("a", 2).digest_low);
  EXPECT_EQ(slot_of("a", 2).number, 2u);
}

}  // namespace
}  // namespace holdfast::auth
