// Settlements that replace their job: they delete it and add exactly one follow-up. A pipeline
// drains through them, so they pass a nearly full disk or a quota unless they need more room.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_EXCHANGE_H_
#define HOLDFAST_SERVER_ENGINE_EXCHANGE_H_

#include <cstdint>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"

namespace holdfast {

struct Exchange {
  JobId job = {};
  uint64_t payload_bytes = 0;  // of the follow-up
};
// nullopt for any other command.
std::optional<Exchange> ExchangeOf(const CommandBody& body);

// Gets a copy of the command and the job that it would delete, and must see that `done` is called.
using ExchangeJudge = absl::AnyInvocable<void(const Command&, const JobView&, ExecuteDone) &&>;
// Reads the job, and calls `judge` on any thread. If the job is gone or out of the command's scope,
// it executes the command without its follow-up instead. That changes nothing, and a repeated
// request gets its first outcome. REQUIRES: ExchangeOf(command.body) has a value.
void JudgeExchange(Engine* engine, const Command& command, ExecuteDone done, ClientKey client,
                   ExchangeJudge judge);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_EXCHANGE_H_
