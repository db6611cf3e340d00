#include "server/engine/shard/proposer.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/shard/offer.h"
#include "server/engine/shard/topics.h"

namespace holdfast {
namespace {

// About what a reserve of one queue takes.
constexpr size_t kReserveBytes = 256;
constexpr size_t kSlotsReservedMax = 256;
// Entries in flight count as small while they are below this size together.
constexpr size_t kSmallEntriesBytes = 8 << 10;

// With some slack, so that a body of a round size does not leave its header for one more part.
bool FitsIn(size_t bytes, size_t entry_bytes) { return bytes - bytes / 8 <= entry_bytes; }

Proposer::Slot SlotOf(Submission* submission) {
  return {.done = std::move(submission->done),
          .permit = std::move(submission->permit),
          .waiter = nullptr,
          .from_peer = submission->from_peer,
          .ticket = submission->ticket};
}

}  // namespace

void Proposer::SubmitInternal(const Command& command) {
  internal_.push_back(EncodeCommand(command));
}

void Proposer::Submit(Submission&& submission) {
  if (bulk_.Offer(&submission, pending_ever_)) return;
  ++pending_ever_;
  pending_.push_back(std::move(submission));
}

void Proposer::Try(WaiterPtr waiter) {
  reserves_[waiter->id] = waiter.get();
  trying_.push_back(std::move(waiter));
}

bool Proposer::HasTicketInFlight() const {
  for (const InFlight& entry : in_flight_) {
    for (const Slot& slot : entry.slots) {
      if (slot.ticket != 0) return true;
    }
  }
  return false;
}

bool Proposer::HasRoom() const {
  if (in_flight_.size() >= options_.entries_in_flight_max) return false;
  if (in_flight_.size() < options_.small_entries_in_flight_max) return true;
  size_t bytes = 0;
  for (const InFlight& entry : in_flight_) bytes += entry.bytes->size();
  return bytes >= kSmallEntriesBytes;
}

Waiter* Proposer::FindTrying(ReserveId id) {
  const auto it = reserves_.find(id);
  return it == reserves_.end() ? nullptr : it->second;
}

void Proposer::ForgetReserves(const InFlight& entry) {
  for (const Slot& slot : entry.slots) {
    if (slot.waiter != nullptr) reserves_.erase(slot.waiter->id);
  }
}

void Proposer::AddReserve(WaiterPtr waiter) {
  const ReserveRequest& request = waiter->request;
  ReserveCommand reserve = ReserveCommandOf(request, level_);
  if (machine_ != nullptr && !request.for_push) LeaveOutTopics(*machine_, &reserve);
  commands_.push_back(EncodeCommand({.request = request.request, .body = std::move(reserve)}));
  bytes_ += EntryCost(commands_.back().size());
  slots_.push_back({.done = nullptr, .permit = {}, .waiter = std::move(waiter)});
}

bool Proposer::IsFull(size_t next_bytes) const {
  return !commands_.empty() && (commands_.size() >= options_.entry_commands_max ||
                                bytes_ + EntryCost(next_bytes) > options_.entry_bytes_max);
}

// The longest waiting reserves of the queue, as many as the jobs just enqueued may serve. Who
// waits for an offer is woken when the entry is applied.
void Proposer::AddParked(const std::string& queue, uint32_t jobs) {
  if (parked_->CountFor(queue) == 0) return;
  const uint64_t leases =
      machine_ != nullptr ? std::min<uint64_t>(jobs, LeaseRoom(*machine_, queue)) : jobs;
  const bool is_topic = machine_ != nullptr && IsClosedTopic(*machine_, queue);
  for (uint32_t served = 0; served < leases && !IsFull(kReserveBytes);) {
    WaiterPtr waiter = is_topic ? parked_->TakeForPush(queue) : parked_->TakeForGrant(queue);
    if (waiter == nullptr) return;
    served += std::max(1u, waiter->request.max);
    AddReserve(std::move(waiter));
  }
}

void Proposer::Add(Submission&& submission) {
  slots_.push_back(SlotOf(&submission));
  bytes_ += EntryCost(submission.command.size());
  commands_.push_back(std::move(submission.command));
  if (submission.jobs > 0 && parked_->size() > 0) AddParked(submission.queue, submission.jobs);
}

bool Proposer::IsBulkReady() const {
  if (bulk_.empty()) return false;
  const BulkScheduler::Item& next = bulk_.Front();
  // An earlier small command may be for the same queue.
  if (pending_ever_ - pending_.size() < next.after) return false;
  if (!next.is_bulk) return true;
  // A large batch of small jobs is ordinary load, and does not rest.
  const size_t job_bytes = next.submission.command.size() / std::max(next.submission.jobs, 1u);
  if (job_bytes >= options_.bulk_bytes &&
      next.submission.since_micros > terms_.large_rests_after_micros.value_or(INT64_MAX)) {
    return false;
  }
  // A command that has begun must not wait for a flush, since the flush waits for it.
  return (terms_.work == BulkWork::kGoesOn || split_bytes_ > 0) &&
         std::all_of(in_flight_.begin(), in_flight_.end(),
                     [](const InFlight& entry) { return entry.bulk == Bulk::kNothing; });
}

size_t Proposer::PartBytes() const { return std::min(terms_.entry_bytes, options_.part_bytes_max); }

bool Proposer::Splits() const {
  const BulkScheduler::Item& next = bulk_.Front();
  const size_t bytes = next.submission.command.size();
  return split_bytes_ > 0 ||
         (next.is_bulk && !FitsIn(bytes, PartBytes()) && bytes <= kSplitCommandBytesMax);
}

Proposer::Entry Proposer::BuildPart(LogTime now) {
  internal_count_ = 0;
  const std::string_view command = bulk_.Front().submission.command;
  std::string_view bytes = command.substr(split_bytes_);
  if (!FitsIn(bytes.size(), PartBytes())) bytes = bytes.substr(0, PartBytes());
  const CommandPart part = {
      .command_bytes = command.size(), .offset = split_bytes_, .bytes = bytes};
  return {.bytes = BuildPartEntry(now, part), .slots = {}, .bulk = Bulk::kPart};
}

// No waiting reserve joins a part. The reserves are woken when the command is applied.
void Proposer::AdvanceSplit(InFlight* part) {
  const CommandPart proposed = *EntryReader::Open(*part->bytes)->part();
  last_bulk_bytes_ = proposed.command_bytes;
  split_bytes_ = proposed.is_last() ? 0 : split_bytes_ + proposed.bytes.size();
  if (!proposed.is_last()) return;
  Submission submission = bulk_.Pop();
  part->split_command = std::move(submission.command);
  part->slots.push_back(SlotOf(&submission));
}

bool Proposer::FillFromScheduler() {
  bool is_bulk = false;
  while (IsBulkReady()) {
    const size_t bytes = bulk_.Front().submission.command.size();
    const bool fits = commands_.empty() || bytes_ + bytes <= terms_.entry_bytes;
    if (!fits || IsFull(bytes) || Splits()) break;
    is_bulk |= bulk_.Front().is_bulk;
    Add(bulk_.Pop());
  }
  return is_bulk;
}

void Proposer::FillWithSmall() {
  // Large commands may fill the entry early, so a long backlog does not get room for all.
  slots_.reserve(std::min(internal_.size() + pending_.size() + trying_.size(), kSlotsReservedMax));
  while (!internal_.empty() && !IsFull(internal_.front().size())) {
    commands_.push_back(std::move(internal_.front()));
    bytes_ += EntryCost(commands_.back().size());
    internal_.pop_front();
    slots_.emplace_back();
  }
  internal_count_ = commands_.size();
  while (!pending_.empty() && !IsFull(pending_.front().command.size())) {
    Add(std::move(pending_.front()));
    pending_.pop_front();
  }
  while (!trying_.empty() && !IsFull(kReserveBytes)) {
    reserves_.erase(trying_.front()->id);  // until Proposed: the entry may be refused
    AddReserve(std::move(trying_.front()));
    trying_.pop_front();
  }
}

Proposer::Entry Proposer::BuildEntry(LogTime now) {
  CHECK(HasWork());
  commands_.clear();
  bytes_ = 0;
  internal_count_ = 0;
  slots_.clear();
  Entry entry;
  // LeaderCommands counts on its commands being in the very next entry.
  if (IsBulkReady() && internal_.empty() && (bulk_was_passed_ || !HasSmallWork())) {
    bulk_was_passed_ = false;
    if (Splits()) return BuildPart(now);
    if (FillFromScheduler()) entry.bulk = Bulk::kCommands;
  } else {
    FillWithSmall();
    bulk_was_passed_ = IsBulkReady();
  }
  entry.bytes = ::holdfast::BuildEntry(now, absl::Span<const std::string>(commands_));
  entry.slots = std::move(slots_);
  commands_.resize(internal_count_);  // or an idle shard would keep its last body
  return entry;
}

void Proposer::Proposed(LogPosition position, Entry entry) {
  for (const Slot& slot : entry.slots) {
    if (slot.waiter != nullptr) reserves_[slot.waiter->id] = slot.waiter.get();
  }
  if (entry.bulk == Bulk::kCommands) last_bulk_bytes_ = entry.bytes->size();
  in_flight_.push_back({position, std::move(entry.bytes), std::move(entry.slots), entry.bulk});
  if (entry.bulk == Bulk::kPart) AdvanceSplit(&in_flight_.back());
}

void Proposer::Refused() {
  internal_.insert(
      internal_.begin(), std::make_move_iterator(commands_.begin()),
      std::make_move_iterator(commands_.begin() + static_cast<ptrdiff_t>(internal_count_)));
  internal_count_ = 0;
}

std::vector<Proposer::Slot> Proposer::TakeSlots(LogPosition position, std::vector<InFlight>* lost) {
  std::vector<Slot> slots;
  while (!in_flight_.empty()) {
    InFlight& first = in_flight_.front();
    const bool is_this = first.position == position;
    if (!is_this && first.position.index > position.index && first.position.term >= position.term) {
      break;
    }
    ForgetReserves(first);
    if (is_this) {
      slots = std::move(first.slots);
    } else {
      lost->push_back(std::move(first));
    }
    in_flight_.pop_front();
  }
  return slots;
}

std::vector<Proposer::InFlight> Proposer::TakeInFlight(LogIndex committed) {
  auto first = in_flight_.begin();
  while (first != in_flight_.end() && first->position.index <= committed) ++first;
  std::vector<InFlight> taken(std::make_move_iterator(first),
                              std::make_move_iterator(in_flight_.end()));
  in_flight_.erase(first, in_flight_.end());
  for (const InFlight& entry : taken) ForgetReserves(entry);
  return taken;
}

Proposer::Pending Proposer::TakePending() {
  internal_.clear();
  split_bytes_ = 0;
  for (const WaiterPtr& waiter : trying_) reserves_.erase(waiter->id);
  return {.submissions = TakeUnproposed(), .waiters = std::exchange(trying_, {})};
}

std::deque<Submission> Proposer::TakeUnproposed() {
  std::optional<Submission> begun;
  if (split_bytes_ > 0) begun = bulk_.Pop();
  // A queue's commands in the scheduler are later than its others.
  while (!bulk_.empty()) pending_.push_back(bulk_.Pop());
  if (begun.has_value()) {
    const bool is_back = bulk_.Offer(&*begun, 0);
    CHECK(is_back);
  }
  return std::exchange(pending_, {});
}

}  // namespace holdfast
