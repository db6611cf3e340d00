#include "client/runs.h"

#include <algorithm>
#include <cstdio>

#include "base/printable.h"
#include "client/duration.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRunsOptionKnownFor = absl::Seconds(1);
constexpr absl::Duration kRunsOptionDeniedFor = absl::Minutes(1);
constexpr size_t kBrokenRunsMax = 1000;

absl::Duration HandOutTimeOf(const v1::Job& job) {
  const google::protobuf::Timestamp& end = job.lease_expire_time();
  return absl::Seconds(end.seconds()) + absl::Nanoseconds(end.nanos()) -
         FromProto(job.lease_remaining());
}

// The jobs of a run have one hand-out time, which the node converts again for each message.
bool IsSameHandOut(absl::Duration one, absl::Duration other) {
  return absl::AbsDuration(one - other) <= absl::Milliseconds(1);
}

}  // namespace

void Runs::Add(const v1::Job& job, MonotonicTime now) {
  const LeaseKey lease = KeyOf(job.lease());
  if (job.group().empty()) return decisions_.start.push_back(lease);
  QueueLines& queue = queues_[job.queue()];
  if (queue.option == QueueLines::Option::kOff && now < queue.known_until) {
    return decisions_.start.push_back(lease);
  }
  const absl::Duration handed_out = HandOutTimeOf(job);
  const auto broken = broken_.find({&queue, job.group()});
  if (broken != broken_.end() && IsSameHandOut(broken->second, handed_out)) {
    return Reject(&queue, lease, now);
  }
  const auto [line, is_first] = queue.lines.try_emplace(job.group());
  line->second.push_back({.lease = lease, .handed_out = handed_out});
  places_[lease] = {.queue = &queue, .line = line};
  if (is_first) return decisions_.start.push_back(lease);
  ++queue.behind;
}

void Runs::Pass(LeaseKey lease) {
  if (const auto place = places_.find(lease); place != places_.end()) Remove(place->second, lease);
}

void Runs::Break(LeaseKey lease, MonotonicTime now) {
  const auto found = places_.find(lease);
  if (found == places_.end()) return;
  const Place place = found->second;
  const std::vector<Member>& line = place.line->second;
  const auto member = std::ranges::find(line, lease, &Member::lease);
  const absl::Duration handed_out = member->handed_out;
  for (const Member& later : std::vector<Member>(member + 1, line.end())) {
    if (!IsSameHandOut(later.handed_out, handed_out)) continue;
    Remove(place, later.lease);
    Reject(place.queue, later.lease, now);
  }
  const GroupKey group = {place.queue, place.line->first};
  if (broken_.insert_or_assign(group, handed_out).second) broken_order_.push_back(group);
  if (broken_order_.size() > kBrokenRunsMax) {
    broken_.erase(broken_order_.front());
    broken_order_.pop_front();
  }
  Remove(place, lease);
}

void Runs::Remove(Place place, LeaseKey lease) {
  places_.erase(lease);
  std::vector<Member>& line = place.line->second;
  if (line.size() == 1) {
    place.queue->lines.erase(place.line);
    return;
  }
  if (line.front().lease == lease) decisions_.start.push_back(line[1].lease);
  line.erase(std::ranges::find(line, lease, &Member::lease));
  --place.queue->behind;
}

void Runs::Reject(QueueLines* queue, LeaseKey lease, MonotonicTime now) {
  (now < queue->known_until ? decisions_.give_back : queue->undecided).push_back(lease);
}

std::vector<std::string> Runs::TakeQuestions(MonotonicTime now) {
  std::vector<std::string> names;
  for (auto& [name, queue] : queues_) {
    const bool matters = queue.behind > 0 || !queue.undecided.empty();
    if (!matters || queue.is_asked || now < queue.known_until) continue;
    queue.is_asked = true;
    names.push_back(name);
  }
  return names;
}

void Runs::Learn(const std::string& name, const absl::StatusOr<bool>& has_runs, MonotonicTime now) {
  using Option = QueueLines::Option;
  QueueLines& queue = queues_.at(name);
  const bool is_denied = absl::IsPermissionDenied(has_runs.status());
  if (is_denied && !std::exchange(queue.has_warned, true)) {
    std::fprintf(stderr,
                 "holdfast: this worker runs one job of each group of %s at a time, because its "
                 "token cannot see whether the queue has runs. Give it the permission inspect\n",
                 Printable(name).c_str());
  }
  queue.is_asked = false;
  queue.known_until = now + (is_denied ? kRunsOptionDeniedFor : kRunsOptionKnownFor);
  queue.option = Option::kUnknown;
  if (has_runs.ok()) queue.option = *has_runs ? Option::kOn : Option::kOff;
  const bool is_off = queue.option == Option::kOff;
  for (const LeaseKey lease : std::exchange(queue.undecided, {})) {
    (is_off ? decisions_.start : decisions_.give_back).push_back(lease);
  }
  if (!is_off) return;
  for (const auto& [group, line] : std::exchange(queue.lines, {})) {
    for (const Member& member : line) {
      places_.erase(member.lease);
      if (&member != &line.front()) decisions_.start.push_back(member.lease);
    }
  }
  queue.behind = 0;
}

uint64_t Runs::followers() const {
  uint64_t jobs = 0;
  for (const auto& [name, queue] : queues_) {
    if (queue.option == QueueLines::Option::kOn) jobs += queue.behind;
  }
  return jobs;
}

bool Runs::HasFollower(LeaseKey lease) const {
  const auto place = places_.find(lease);
  if (place == places_.end()) return false;
  const std::vector<Member>& line = place->second.line->second;
  return place->second.queue->option == QueueLines::Option::kOn && line.size() > 1 &&
         line.front().lease == lease;
}

}  // namespace holdfast
