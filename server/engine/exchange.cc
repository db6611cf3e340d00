#include "server/engine/exchange.h"

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

bool DeletesItsJob(const CompleteCommand& command) { return command.mode == CompleteMode::kDelete; }
bool DeletesItsJob(const SettlePushCommand& command) { return command.step >= PushStep::kDone; }

template <class Settlement>
std::optional<Exchange> ExchangeIn(const Settlement* command) {
  if (command == nullptr || !DeletesItsJob(*command) || command->follow_ups.empty()) {
    return std::nullopt;
  }
  if (command->follow_ups.size() > 1 && !MutantIs(Mutant::kFanOutPassesFullDisk))
    return std::nullopt;
  return Exchange{command->held.job, command->follow_ups.front().payload.size()};
}

void DropFollowUps(CommandBody* body) {
  if (auto* const complete = std::get_if<CompleteCommand>(body)) complete->follow_ups.clear();
  if (auto* const push = std::get_if<SettlePushCommand>(body)) push->follow_ups.clear();
}

}  // namespace

std::optional<Exchange> ExchangeOf(const CommandBody& body) {
  const std::optional<Exchange> complete = ExchangeIn(std::get_if<CompleteCommand>(&body));
  return complete.has_value() ? complete : ExchangeIn(std::get_if<SettlePushCommand>(&body));
}

void JudgeExchange(Engine* engine, const Command& command, ExecuteDone done, ClientKey client,
                   ExchangeJudge judge) {
  // The read must not be stale: only then is a missing job gone for good.
  const JobQuery query = {.job = ExchangeOf(command.body).value_or(Exchange()).job,
                          .with_payload = false};
  engine->Ask(query, [engine, bytes = EncodeCommand(command), done = std::move(done), client,
                      judge = std::move(judge)](const JobResult& found) mutable {
    if (!found.status.ok()) return std::move(done)(FailedResult(found.status));
    DecodedCommand copy;
    CHECK(DecodeCommand(bytes, &copy).ok());
    if (!found.jobs.empty() && IsInScope(found.jobs.front().queue, copy.command.scope)) {
      return std::move(judge)(copy.command, found.jobs.front(), std::move(done));
    }
    DropFollowUps(&copy.command.body);
    engine->Execute(copy.command, std::move(done), client);
  });
}

}  // namespace holdfast
