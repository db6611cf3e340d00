#include "tests/sim/engine/series_workload.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

constexpr char kSeriesRule[] = "a series runs each number once";
constexpr char kSlotRule[] = "a released request id does nothing";
constexpr SimTime kSeriesCallsWithin{400'000};

}  // namespace

SeriesWorkload::SeriesWorkload(Kind kind, uint64_t seed, PatientClient::Surroundings around)
    : kind_(kind),
      queue_(kind == Kind::kSlot ? "slot" : "series"),
      rule_(kind == Kind::kSlot ? kSlotRule : kSeriesRule),
      client_(seed, std::move(around)),
      series_(client_.NewRequest()) {
  series_.lifetime = kSeriesLifetimeMax;
  client_.Think(kSeriesCallsWithin, [this] { Next(); });
}

void SeriesWorkload::Next() {
  if (finishing_) return;
  const uint64_t sequence = series_.sequence += client_.random().Between(1, 3);
  if (kind_ == Kind::kSeries && client_.random().Chance(1, 3)) Send(sequence, Content::kEmpty);
  Send(sequence, Content::kJob);
  if (client_.random().Chance(1, 2)) {
    client_.Think(3 * kSeriesCallsWithin, [this, sequence] { Send(sequence, Content::kJob); });
  }
}

void SeriesWorkload::Send(uint64_t sequence, Content content) {
  RequestIdentity request = series_;
  request.sequence = sequence;
  if (kind_ == Kind::kSlot) {
    request = {.session = {},
               .digest_high = series_.digest_high,
               .digest_low = sequence,
               .slot = {series_.digest_high | 1, series_.digest_low, sequence}};
  }
  EnqueueEncoder command(request, queue_, 0);
  if (content == Content::kJob) command.Add(JobSpec(), PayloadView());
  client_.Enqueue(queue_, command,
                  [this, sequence](const Outcome& outcome) { Judge(sequence, outcome); });
}

void SeriesWorkload::Judge(uint64_t sequence, const Outcome& outcome) {
  if (outcome.code != OutcomeCode::kOk) {
    client_.Expect(outcome.code == OutcomeCode::kOutcomeForgotten && sequence < series_.sequence,
                   rule_, absl::StrCat("number ", sequence, " was refused"));
    return;
  }
  const JobId job = outcome.items.empty() ? JobId() : outcome.items[0].job;
  const auto [first, is_first] = answers_.emplace(sequence, job);
  client_.Expect(first->second == job, rule_,
                 absl::StrCat("number ", sequence, " gave job ", first->second.value(),
                              ", and then job ", job.value()));
  if (!is_first) return;
  if (job != JobId()) ++jobs_;
  client_.Think(kSeriesCallsWithin, [this] { CountJobs(); });
}

void SeriesWorkload::CountJobs() {
  client_.Ask(QueueQuery{queue_}, [this](const QueueResult& result) {
    const uint64_t added = result.queues.empty() ? 0 : result.queues[0].total_enqueued;
    if (client_.Expect(added == jobs_, rule_,
                       absl::StrCat(added, " jobs were added, but ", jobs_, " acknowledged"))) {
      Next();
    }
  });
}

}  // namespace holdfast::sim
