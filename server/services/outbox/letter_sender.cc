#include "server/services/outbox/letter_sender.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/mutant.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/tables/outbox.h"
#include "queue/travel_queries.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"
#include "server/engine/shard/pacing/submission.h"
#include "server/services/outbox/arrivals.h"

namespace holdfast {
namespace {

constexpr int64_t kLetterRestMicros = 200'000;
constexpr int64_t kRestPerHeldLetterMicros = 100;
constexpr size_t kLetterPassesMax = 1024;

}  // namespace

void LetterSender::OnLeaderStart() {
  queues_ = &TravelQueries(host_->machine()).letter_queues();
  LookIn(0);
}

void LetterSender::LookIn(int64_t micros) {
  if (queues_ == nullptr || queues_->empty() || MutantIs(Mutant::kLettersStayBuried)) return;
  if (std::exchange(is_in_round_, true)) return;
  loop_->RunAt(loop_->MonotonicMicros() + micros, [this] { ReadPage(); });
}

void LetterSender::EndRound(int64_t rest_micros) {
  is_in_round_ = false;
  LookIn(rest_micros);
}

const QueueRecord* LetterSender::NextQueue() {
  const Outbox& outbox = TravelQueries(host_->machine()).outbox();
  auto next = queues_->upper_bound(last_queue_);
  for (size_t left = queues_->size(); left > 0; --left, ++next) {
    if (next == queues_->end()) next = queues_->begin();
    const QueueRecord* const queue = host_->machine().FindQueue(*next);
    const std::string& target = queue->options.dead_letter_queue;
    if (!target.empty() && !outbox.HasRoom(target)) continue;
    const auto pass = passes_.find(queue->id);
    if (pass != passes_.end() && loop_->MonotonicMicros() < pass->second.rests_until_micros)
      continue;
    last_queue_ = queue->id;
    return queue;
  }
  return nullptr;
}

void LetterSender::ReadPage() {
  const QueueRecord* const queue = queues_ == nullptr ? nullptr : NextQueue();
  if (queue == nullptr) return EndRound(kLetterRestMicros);
  if (passes_.size() > std::max(kLetterPassesMax, 2 * queues_->size())) {
    std::erase_if(passes_, [this](const auto& pass) { return !queues_->contains(pass.first); });
  }
  JobListQuery query = {.queue = queue->name,
                        .state = JobState::kBuried,
                        .after = passes_[queue->id].after,
                        .limit = kItemsPerCommandMax,
                        .stale = true};
  query.with_notes = true;
  engine_->Ask(query, [this, id = queue->id](JobListResult page) {
    loop_->Post([this, id, page = std::move(page)] { Send(id, page); });
  });
}

void LetterSender::Send(QueueId queue, const JobListResult& page) {
  if (queues_ == nullptr || !page.status.ok()) return EndRound(kLetterRestMicros);
  MoveCommand command = {.state = JobState::kBuried, .as_letters = true};
  std::vector<SetKey> places;
  uint64_t held = 0;
  for (const JobView& view : page.jobs) {
    if (!view.job.awaits_outbox) continue;
    if (TravelQueries(host_->machine()).IsHeldBack(view.job)) {
      ++held;
      continue;
    }
    command.queue = view.queue;
    command.moves.push_back(MoveOfJob(view, {}));
    places.push_back(ListKeyOf(view.job));
  }
  if (places.empty()) return Advance(queue, page.last, held, !page.more);
  if (MutantIs(Mutant::kLetterPassesLetter)) std::ranges::reverse(command.moves);
  Submission submission;
  submission.command = EncodeCommand({.request = {}, .body = std::move(command)});
  submission.done = [this, queue, held, last = page.last,
                     places = std::move(places)](const ExecuteResult& result) {
    const auto& items = result.outcome.items;
    const auto full = std::ranges::find(items, OutcomeCode::kOutboxFull, &ItemOutcome::code);
    const auto tried = static_cast<size_t>(full - items.begin());
    if (tried == places.size()) {
      const auto refused = std::ranges::count(items, OutcomeCode::kReserved, &ItemOutcome::code);
      return Advance(queue, last, held + static_cast<uint64_t>(refused), false);
    }
    // Letters with a group come first, by id, so a new one may lie before those that have left.
    if (tried > 0)
      passes_[queue] = {.after = places[tried - 1].key == 0 ? SetKey() : places[tried - 1]};
    EndRound(kLetterRestMicros);
  };
  host_->Submit(std::move(submission));
}

void LetterSender::Advance(QueueId queue, SetKey last, uint64_t held, bool is_at_end) {
  const QueueRecord* const record = host_->machine().FindQueue(queue);
  const uint64_t waiting = record == nullptr ? 0 : record->flow->waiting_letters;
  Pass& pass = passes_[queue];
  pass.after = last;
  pass.held += held;
  if (waiting == 0) {
    // The next letter without a group will be buried later than the jobs that were read.
    pass = {.after =
                record == nullptr || !record->groups.empty() || last.key == 0 ? SetKey() : last};
  } else if (is_at_end || pass.held >= waiting) {
    // A letter may also have been buried before the cursor. The next pass finds it.
    const int64_t rest =
        kLetterRestMicros + static_cast<int64_t>(pass.held) * kRestPerHeldLetterMicros;
    pass = {.rests_until_micros = loop_->MonotonicMicros() + rest};
  }
  EndRound(0);
}

}  // namespace holdfast
