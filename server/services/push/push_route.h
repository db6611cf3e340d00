// One version of a queue's push settings, with a line of jobs for each subscriber.
//
// Thread-safety: loop-bound with its shard.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_ROUTE_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_ROUTE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutant.h"
#include "base/types.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/push_board.h"
#include "server/services/push/push_follow_ups.h"
#include "server/services/push/server_turns.h"
#include "server/services/push/subscriber_gate.h"
#include "server/services/push/waiting_line.h"

namespace holdfast {

class Outbox;

// The time, and what the pusher knows of the queue then.
struct PushMoment {
  LogTime now = {};
  int64_t micros = 0;  // monotonic
  RetryPolicy retry = {};
  // A rate counts hand-outs, so each hand-out must be one request that begins at once.
  bool has_rate = false;
  bool keeps_record = false;
  bool keeps_unmatched = false;  // see KeepsUnmatchedJobs
  bool is_paused = false;        // or on hold
  bool is_crowded = false;       // see HeldShares
  uint64_t held_groups = 0;
  const Outbox* outbox = nullptr;  // valid until the next command. nullptr: unknown
};

// See copy_delays.h. The times are monotonic.
struct CopyDelay {
  LogDuration delay = {};
  bool responds = true;  // the last read succeeded in time
  int64_t next_read_micros = 0;
  int64_t awaited_until_micros = 0;
};

// It outlasts changes of the settings that keep the subscriber's name and address.
struct PushLine {
  // The concurrency of a subscriber that is a queue.
  static constexpr uint32_t kCopiesMax = 256;
  // How far a subscriber may fall behind the others before its jobs are put aside.
  static constexpr uint32_t kLagMax = 256;

  // How many more jobs should be reserved for it.
  uint64_t Demand(const PushMoment& at) const {
    const uint64_t wanted = WantedAt(at);
    return wanted - std::min(wanted, load());
  }
  bool HasFreeSlot(const PushMoment& at) const { return load() < gate.Slots(at.micros); }
  // In a full line, a job can take the place of one that ranks after it.
  bool HasRoomFor(const Job& job, const PushMoment& at) const {
    return HasRoom(at) || (gate.IsFlowing(at.micros) && waiting.WouldPass(job));
  }
  bool HasRoom(const PushMoment& at) const {
    const bool may_lag = gate.IsFlowing(at.micros) && !at.is_crowded;
    return load() < WantedAt(at) + (may_lag ? kLagMax : 0);
  }

  uint64_t WantedAt(const PushMoment& at) const {
    return uint64_t{gate.Slots(at.micros)} + (at.has_rate ? 0 : gate.Ahead(at.micros));
  }
  uint64_t load() const { return waiting.size() + copies; }

  SubscriberGate gate;
  std::shared_ptr<SharedServer> server;  // nullptr for a queue
  bool awaits_turn = false;              // at the server
  WaitingLine waiting;                   // for a slot
  uint32_t displaced = 0;                // so many of the last of those must leave
  uint32_t copies = 0;                   // that are not logged yet
  CopyDelay copy_delay = {};
  BoardRowId row;
  bool has_ungrouped_copy = false;  // one was logged since the last pump
  int64_t order_check_micros = 0;   // the queue's options are not read again before this
};

struct PushRoute {
  // While all subscribers are away for longer than this, jobs that none of them wants still end.
  static constexpr int64_t kAwayMicrosMin = 1'000'000;
  static constexpr uint64_t kDemandWhileAway = 64;

  // How many more jobs should be reserved. In a multicast queue, the fastest subscriber decides.
  uint64_t Demand(const PushMoment& at) const {
    uint64_t demand = 0;
    for (const std::shared_ptr<PushLine>& line : lines) {
      const uint64_t own = line->Demand(at);
      demand = settings->mode == PushMode::kUnicast ? demand + own : std::max(demand, own);
    }
    const auto is_away = [&at](const std::shared_ptr<PushLine>& line) {
      return line->gate.Wait(at.micros) > kAwayMicrosMin;
    };
    const bool only_filters = demand == 0 && !lines.empty() &&
                              std::ranges::all_of(settings->subscribers, HasFilter) &&
                              std::ranges::all_of(lines, is_away);
    return only_filters ? kDemandWhileAway : demand;
  }

  // True if no subscriber will ask for another job when its next slot is free.
  bool IsBackedUp(const PushMoment& at) const {
    return std::ranges::all_of(lines, [&at](const std::shared_ptr<PushLine>& line) {
      return !line->waiting.empty() || !line->gate.IsFlowing(at.micros);
    });
  }

  // A job that waits for one subscriber is put aside only while another would take it again at
  // once, or a filter may let later jobs pass. Otherwise it can stay ready, and then goes as soon
  // as the subscriber takes jobs.
  bool PutsJobsAside() const {
    return (settings->mode == PushMode::kMulticast && lines.size() > 1) ||
           std::ranges::any_of(settings->subscribers, HasFilter);
  }
  size_t CountQueues() const {
    return static_cast<size_t>(std::ranges::count_if(
        settings->subscribers, [](const PushSubscriber& each) { return !each.queue.empty(); }));
  }
  // True if copy_order.h applies. In unicast, a queue may get a job only after a URL has failed.
  bool OrdersCopies() const {
    const size_t queues = CountQueues();
    return queues > 0 && (settings->mode == PushMode::kMulticast || queues == lines.size()) &&
           !MutantIs(Mutant::kCopiesPassInGroup);
  }
  // How long a job should stay away because of this subscriber's hold or next probe.
  LogDuration WaitAt(size_t place, const PushMoment& at) const {
    const LogDuration wait = LogDuration::Micros(lines[place]->gate.Wait(at.micros));
    const bool is_whole = PutsJobsAside() || MutantIs(Mutant::kResumeLeavesJobs);
    return is_whole ? wait : std::min(wait, LogDuration::Seconds(1));
  }
  // The time since the subscriber was resumed. A job's wait for it begins again then.
  LogDuration SinceResumeAt(size_t place, const PushMoment& at) const {
    const std::optional<int64_t> resumed = lines[place]->gate.resumed_at();
    return resumed.has_value() ? LogDuration::Micros(at.micros - *resumed) : LogDuration::Max();
  }

  std::string queue = {};
  uint64_t version = 0;
  std::shared_ptr<const PushSettings> settings = nullptr;
  std::vector<std::shared_ptr<PushLine>> lines = {};  // in the order of the subscribers
  ReportedPaths reported_paths = ReportedPaths::kNone;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_ROUTE_H_
