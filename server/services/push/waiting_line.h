// The jobs that wait for a slot of one subscriber, in their queue's order: by priority, and the
// groups of one priority take turns. The jobs without a group count as one more group.
//
// Each group has at most one job in a *round*. No job joins the first round of its priority, so a
// stream of new groups cannot starve the others.
//
// Bounds: those of PushLine::HasRoom. Calls take linear time. Pure.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_WAITING_LINE_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_WAITING_LINE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "queue/model/job.h"

namespace holdfast {

class HeldJob;

class WaitingLine {
 public:
  void Add(HeldJob* job, const Job& row);
  // REQUIRES: the job is in the line.
  void Remove(const HeldJob* job);
  // True if the job would stand before the last one.
  bool WouldPass(const Job& row) const { return !empty() && RankOf(row) < entries_.back().rank; }

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }
  HeldJob* front() const { return entries_.front().job; }
  HeldJob* back() const { return entries_.back().job; }

 private:
  using Rank = std::pair<uint32_t, uint64_t>;  // priority, round
  struct Entry {
    Rank rank = {};
    GroupId group = {};
    HeldJob* job = nullptr;
  };

  Rank RankOf(const Job& row) const;

  std::deque<Entry> entries_;  // by rank, and then by arrival
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_WAITING_LINE_H_
