#include "tests/sim/push/pause_judge.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {

void PauseJudge::Note(const AppliedCommand& command) {
  if (command.outcome.replayed || command.outcome.code != OutcomeCode::kOk) return;
  const CommandBody& body = command.decoded.command.body;
  if (const auto* const pause = std::get_if<PauseQueueCommand>(&body)) {
    ends_[Scope(pause->queue, "")][command.now] = command.now + pause->duration;
  } else if (const auto* const update = std::get_if<UpdateGroupCommand>(&body)) {
    ends_[Scope(update->queue, update->group)][command.now] =
        update->overrides.paused ? LogTime::Never() : LogTime();
  } else if (const auto* const deletion = std::get_if<DeleteQueueCommand>(&body)) {
    for (auto& [scope, ends] : ends_) {
      if (scope.first == deletion->queue) ends[command.now] = LogTime();
    }
  }
}

LogTime PauseJudge::PausedUntil(const Scope& scope, LogTime applied) const {
  const auto found = ends_.find(scope);
  if (found == ends_.end()) return {};
  const std::map<LogTime, LogTime>& ends = found->second;
  // Several entries can have one time, and the sender may have applied only some of them.
  if (ends.contains(applied)) return {};
  const auto next = ends.lower_bound(applied);
  return next == ends.begin() ? LogTime() : std::prev(next)->second;
}

void PauseJudge::OnRequest(const PushAttempt& attempt, LogTime applied) const {
  const std::string group(DecodePayload(attempt.payload.bytes).value().group);
  const std::string job = absl::StrCat("job ", attempt.job.id.value(), " of ", attempt.queue);
  if (attempt.now < std::max(PausedUntil({attempt.queue, ""}, applied),
                             PausedUntil({attempt.queue, group}, applied))) {
    checker_->Fail("no request begins during a pause", job);
  }
  if (attempt.now > attempt.job.expires) checker_->Fail("no request begins after the ttl", job);
}

}  // namespace holdfast::sim
