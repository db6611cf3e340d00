#include "queue/testing/random_push.h"

#include <array>
#include <cstdint>
#include <string>
#include <variant>

#include "queue/model/records.h"
#include "queue/testing/text.h"

namespace holdfast {

CommandBody RandomPush::Draw() { return prng_.Chance(1, 10) ? Configure() : Settle(); }

void RandomPush::AddTo(CommandBody* body) {
  if (auto* enqueue = std::get_if<EnqueueCommand>(body)) {
    if (prng_.Chance(1, 4)) enqueue->existence = Existence::kRequire;
  } else if (auto* touch = std::get_if<TouchCommand>(body)) {
    touch->new_token = prng_.Chance(1, touch->progress.has_value() ? 20 : 2);
  }
}

CommandBody RandomPush::Configure() {
  const PutQueueOptionsCommand put = draws_.options();
  ConfigureQueueCommand configure = {.queue = put.queue, .options = put.options};
  if (prng_.Chance(1, 3)) configure.fields = put.fields;
  if (prng_.Chance(1, 3)) configure.presence = static_cast<Presence>(prng_.Between(1, 2));
  if (prng_.Chance(1, 2)) {
    QueueRecord queue;
    const bool pushes = oracle_.FindQueue(put.queue, &queue) && queue.push != nullptr;
    configure.push_version = pushes ? queue.push->version : 0;
    if (prng_.Chance(1, 4)) configure.push_version = prng_.Below(configure.push_version + 2);
  }
  const uint64_t dice = prng_.Below(10);
  if (dice < 7) configure.push = Intern("url" + std::to_string(prng_.Below(20)));
  if (dice == 7) configure.push = "";
  return configure;
}

const Job* RandomPush::JobToPush() {
  const Job* best = nullptr;
  uint64_t best_rank = 0;
  const uint64_t lease_bonus = prng_.Chance(3, 4) ? 1000 : 0;
  for (const auto& [id, job] : oracle_.jobs()) {
    const uint64_t rank = 1 + prng_.Below(1000) + (job.note_bytes != 0 ? 200 : 0) +
                          (job.state == JobState::kReserved ? lease_bonus : 0);
    if (rank <= best_rank) continue;
    best = &job;
    best_rank = rank;
  }
  return best;
}

CommandBody RandomPush::Settle() {
  using enum PushStep;
  static constexpr std::array kSteps = {kNote,  kNote,   kAwait,  kAwait, kAwait, kRetry,
                                        kRetry, kGiveUp, kGiveUp, kDone,  kDone,  kDiscard};
  SettlePushCommand push = {.held = draws_.lease(), .step = kSteps.at(prng_.Below(kSteps.size()))};
  if (const Job* const job = prng_.Chance(1, 10) ? nullptr : JobToPush()) {
    if (job->state != JobState::kReserved && prng_.Chance(2, 3)) {
      return ReserveJobCommand{job->id, draws_.holder(), LogDuration()};
    }
    push.held = {job->id, job->token};
    push.revision = job->releases - (prng_.Chance(1, 10) ? 1 : 0);
  }
  if (prng_.Chance(9, 10))
    push.delay = LogDuration::Millis(100 * static_cast<int64_t>(prng_.Below(60)));
  if (prng_.Chance(1, 100)) push.delay = LogDuration::Seconds(-1);
  push.statuses = Intern(std::string(prng_.Below(60), 's'));
  if (prng_.Chance(1, 2)) push.failure = draws_.failure();
  if (prng_.Chance(9, 10)) push.target = "errors";
  push.follow_ups = draws_.follow_ups();
  push.is_unsent = prng_.Chance(1, 4);
  return push;
}

}  // namespace holdfast
