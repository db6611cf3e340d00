#include "queue/testing/random_history.h"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <variant>

#include "base/types.h"

namespace holdfast {

uint32_t RandomHistory::KeepSeconds() {
  if (prng_.Chance(1, 100)) return static_cast<uint32_t>(90 * 86'400 + prng_.Below(2));
  return static_cast<uint32_t>(prng_.Between(1, prng_.Chance(1, 2) ? 5 : 300));
}

std::string_view RandomHistory::Word() {
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz";
  if (prng_.Chance(1, 4)) return "";
  const uint64_t first = prng_.Below(26);
  return kLetters.substr(first, prng_.Between(1, 9));
}

ResultView RandomHistory::Result() {
  const auto kind = static_cast<ResultKind>(prng_.Below(5));
  return {kind, kind == ResultKind::kNone ? "" : Word()};
}

void RandomHistory::AddTo(JobSpec* spec) {
  if (prng_.Chance(1, 3)) spec->keep_seconds = KeepSeconds();
  if (!prng_.Chance(1, spec->on_repeat == OnRepeat::kReplace ? 2 : 20)) return;
  spec->max_delay = LogDuration::Millis(100 * static_cast<int64_t>(prng_.Between(1, 100)));
  spec->delay = LogDuration::Millis(100 * static_cast<int64_t>(prng_.Below(100)));
}

void RandomHistory::AddTo(DeleteCommand* command) {
  // The second delete comes too late.
  if (prng_.Chance(1, 10)) command->leases.push_back(LeaseRef(command->leases.front()));
  command->worker = Word();
  if (prng_.Chance(1, 4)) return;
  const size_t count = command->leases.size() + (prng_.Chance(1, 50) ? 1 : 0);
  for (size_t i = 0; i < count; ++i) command->results.push_back(Result());
}

void RandomHistory::AddTo(QueueOptions* options) {
  options->keep_finished = LogDuration::Seconds(prng_.Chance(1, 3) ? 0 : KeepSeconds());
  if (prng_.Chance(1, 2)) options->keep_finished_max_jobs = prng_.Below(prng_.Between(2, 40));
  if (prng_.Chance(1, 2)) options->keep_finished_max_bytes = uint64_t{1} << prng_.Between(6, 24);
}

CommandBody RandomHistory::AddedTo(CommandBody body) {
  if (auto* done = std::get_if<DeleteCommand>(&body)) {
    AddTo(done);
  } else if (auto* complete = std::get_if<CompleteCommand>(&body)) {
    complete->result = Result();
    complete->worker = Word();
  } else if (auto* push = std::get_if<SettlePushCommand>(&body)) {
    push->result = Result();
  } else if (auto* configure = std::get_if<ConfigureQueueCommand>(&body)) {
    AddTo(&configure->options);
  } else if (auto* cancel = std::get_if<DeleteJobCommand>(&body)) {
    if (prng_.Chance(1, 2)) cancel->keep_seconds = KeepSeconds();
  } else if (auto* touch = std::get_if<TouchCommand>(&body)) {
    const uint64_t least = prng_.Chance(1, 10) ? kWholeProgress : 0;
    const auto millionths = static_cast<uint32_t>(prng_.Between(least, kNoFraction + 1));
    if (prng_.Chance(2, 3)) touch->progress = ProgressView{millionths, Word()};
  } else if (auto* purge = std::get_if<PurgeQueueCommand>(&body)) {
    if (prng_.Chance(1, 3)) purge->states = 0;
    if (purge->states == 0 || prng_.Chance(1, 2)) purge->states |= kPurgeFinished;
  } else if (auto* put = std::get_if<PutQueueOptionsCommand>(&body)) {
    AddTo(&put->options);
  }
  return body;
}

}  // namespace holdfast
