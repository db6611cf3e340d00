#include "replication/transport/outbound_link.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "replication/transport/address_book.h"
#include "replication/transport/peer_frame.h"

namespace holdfast {
namespace {

constexpr int64_t kLingerMicros = 1'000;

FrameReader::Limits ReaderLimits(const TransportOptions& options) {
  return {.shards = options.self.shards, .record_bytes_max = options.record_bytes_max};
}

}  // namespace

OutboundLink::OutboundLink(const LinkEnvironment& environment, StreamKind kind, NodeId to,
                           Keep keep, const SendQueue::Limits& limits,
                           std::weak_ptr<LinkOwner> owner)
    : environment_(environment),
      kind_(kind),
      to_(to),
      keep_(keep),
      owner_(std::move(owner)),
      queue_(limits, environment.options->self.shards),
      jitter_(environment.options->seed + to.value() * kStreamKinds + static_cast<uint64_t>(kind)) {
}

void OutboundLink::Connect(const PeerPlace& place) {
  LinkEnd end;
  std::shared_ptr<ClientStream> old;
  {
    absl::MutexLock lock(&mutex_);
    if (phase_ == Phase::kStopped) return;
    place_ = place;
    attempts_ = 0;
    if (dial_ != DialNumber()) {
      end.why = absl::StrCat("node ", to_.value(), " is now at ", place.address);
      old = EndLocked(&end);
    }
    phase_ = Phase::kIdle;
    if (keep_ == Keep::kAlwaysUp || wanted_) DialLocked();
  }
  if (end.dial == DialNumber()) return;
  if (old != nullptr) old->Close();
  if (const auto owner = owner_.lock()) owner->OnLinkDown(kind_, end);
}

void OutboundLink::Stop(const std::string& why) {
  LinkEnd end;
  std::shared_ptr<ClientStream> old;
  {
    absl::MutexLock lock(&mutex_);
    if (dial_ != DialNumber()) {
      end.why = why;
      old = EndLocked(&end);
    }
    phase_ = Phase::kStopped;
  }
  if (end.dial == DialNumber()) return;
  if (old != nullptr) old->Close();
  if (const auto owner = owner_.lock()) owner->OnLinkDown(kind_, end);
}

void OutboundLink::DialLocked() {
  AddressBook* const names = environment_.options->names;
  phase_ = Phase::kResolving;
  dial_ = DialNumber(environment_.dials->fetch_add(1) + 1);
  wanted_ = false;
  hurried_ = false;
  ++attempts_;
  if (names == nullptr) return GreetLocked(place_.address);
  const std::optional<std::string> target = names->Find(
      place_.address,
      [weak = weak_from_this(), dial = dial_](const absl::StatusOr<std::string>& found) {
        if (const auto link = weak.lock()) link->OnResolved(dial, found);
      });
  if (target.has_value()) GreetLocked(*target);
}

void OutboundLink::OnResolved(DialNumber dial, const absl::StatusOr<std::string>& target) {
  const std::shared_ptr<StreamCount> streams = environment_.streams;
  {
    absl::MutexLock lock(&mutex_);
    if (dial != dial_) return;
    if (target.ok()) return GreetLocked(*target);
    streams->Add();  // A stop waits for what follows.
  }
  Break(dial, std::string(target.status().message()), Fault::kUnreached);
  streams->Remove();
}

void OutboundLink::GreetLocked(const std::string& target) {
  const TransportOptions& options = *environment_.options;
  const auto owner = owner_.lock();
  if (owner == nullptr) return;
  phase_ = Phase::kGreeting;
  target_ = target;
  writing_ = true;  // the greeting
  incoming_ = std::make_shared<Incoming>(ReaderLimits(options));
  peer::v1::PeerFrame hello;
  *hello.mutable_hello() = MakeHello(options.self, to_, dial_.value());
  hello.mutable_hello()->set_to_disk_id(place_.replica.value());
  // The stream counts until it has released its listener, which outlasts the last call of it.
  environment_.streams->Add();
  const std::shared_ptr<Listener> listener(
      static_cast<Listener*>(this),
      [self = shared_from_this(), streams = environment_.streams](Listener*) mutable {
        self.reset();
        streams->Remove();
      });
  // What the stream reports waits for the lock, so it finds stream_ set.
  stream_ = owner->OpenStream(kind_, place_.address, target, listener);
  stream_->Write({.head = hello.SerializeAsString(), .body = {}});
  stream_->Read();
  environment_.dispatcher->After(
      options.greeting_timeout_micros, [weak = weak_from_this(), dial = dial_, target] {
        const auto link = weak.lock();
        if (link == nullptr) return;
        {
          absl::MutexLock lock(&link->mutex_);
          if (link->dial_ != dial || link->phase_ != Phase::kGreeting) return;
        }
        link->Break(dial, absl::StrCat(target, ": it does not answer"), Fault::kUnreached);
      });
}

std::shared_ptr<ClientStream> OutboundLink::EndLocked(LinkEnd* end) {
  end->dial = std::exchange(dial_, DialNumber());
  target_.clear();
  end->was_up = phase_ == Phase::kUp;
  end->unsent = queue_.Clear();
  writing_ = false;
  lingers_ = false;
  room_wanted_ = false;
  incoming_.reset();
  return std::exchange(stream_, nullptr);
}

int64_t OutboundLink::BackoffLocked() {
  const TransportOptions& options = *environment_.options;
  const uint32_t doublings = std::clamp(attempts_, 1u, 20u);
  const int64_t ceiling =
      std::min(options.backoff_max_micros, options.backoff_min_micros << doublings);
  const int64_t floor = std::max<int64_t>(ceiling / 2, 1);
  return static_cast<int64_t>(
      jitter_.Between(static_cast<uint64_t>(floor), static_cast<uint64_t>(ceiling)));
}

void OutboundLink::Break(DialNumber dial, const std::string& why, Fault fault,
                         ReplicaId superseded_by) {
  AddressBook* const names = environment_.options->names;
  LinkEnd end;
  end.why = why;
  end.superseded_by = superseded_by;
  end.refused = fault == Fault::kRefused;
  end.unreached = fault == Fault::kUnreached;
  std::shared_ptr<ClientStream> old;
  std::string address;
  std::string target;
  int64_t backoff = 0;
  uint64_t wait = 0;
  {
    absl::MutexLock lock(&mutex_);
    if (dial == DialNumber() || dial_ != dial) return;
    address = place_.address;
    target = target_;
    old = EndLocked(&end);
    phase_ = Phase::kWaiting;
    wait = ++waits_;
    // Also without a backoff, the timer dials: this dial must be closed and reported first.
    backoff = hurried_ && !end.was_up ? 0 : BackoffLocked();
  }
  // Also when another node was there: the name may lead elsewhere by now.
  if (names != nullptr && end.was_up) names->Broke(address);
  if (names != nullptr && !end.was_up && !target.empty()) names->Failed(address, target);
  if (old != nullptr) old->Close();
  if (const auto owner = owner_.lock()) owner->OnLinkDown(kind_, end);
  environment_.dispatcher->After(backoff, [weak = weak_from_this(), wait] {
    if (const auto link = weak.lock()) link->OnBackoffOver(wait);
  });
}

void OutboundLink::OnBackoffOver(uint64_t wait) {
  absl::MutexLock lock(&mutex_);
  if (wait == waits_) EndWaitLocked();
}

void OutboundLink::Hurry() {
  absl::MutexLock lock(&mutex_);
  hurried_ = true;
  EndWaitLocked();
}

void OutboundLink::HangUp(const std::string& why) {
  DialNumber dial;
  {
    absl::MutexLock lock(&mutex_);
    if (phase_ == Phase::kUp) dial = dial_;
  }
  Break(dial, why);
}

void OutboundLink::EndWaitLocked() {
  if (phase_ != Phase::kWaiting) return;
  ++waits_;
  phase_ = Phase::kIdle;
  if (keep_ == Keep::kAlwaysUp || wanted_) DialLocked();
}

void OutboundLink::OnRead(ClientStream* stream, std::string_view message) {
  Phase phase = Phase::kIdle;
  {
    absl::MutexLock lock(&mutex_);
    if (stream != stream_.get()) return;
    phase = phase_;
  }
  if (phase == Phase::kGreeting) {
    Welcomed(stream, message);
  } else {
    Received(stream, message);
  }
}

void OutboundLink::Welcomed(ClientStream* stream, std::string_view message) {
  peer::v1::PeerFrame frame;
  const absl::Status parsed = ParseGreeting(message, &frame);
  DialNumber dial;
  std::optional<Refusal> refusal;
  {
    absl::MutexLock lock(&mutex_);
    if (stream != stream_.get()) return;
    dial = dial_;
    if (!parsed.ok()) {
      refusal = Refusal{peer::v1::REFUSAL_REASON_MALFORMED, std::string(parsed.message())};
    } else if (!frame.has_welcome()) {
      refusal = Refusal{peer::v1::REFUSAL_REASON_MALFORMED, "the answer is not a Welcome"};
    } else {
      refusal = CheckWelcome(frame.welcome(), environment_.options->self, to_, place_);
    }
    if (!refusal) {
      phase_ = Phase::kUp;
      attempts_ = 0;
    }
  }
  if (refusal) return Break(dial, refusal->message, Fault::kRefused);
  const ReplicaId replica(frame.welcome().identity().disk_id());
  if (const auto owner = owner_.lock()) owner->OnLinkUp(kind_, dial, replica);
  stream->Read();
}

void OutboundLink::Received(ClientStream* stream, std::string_view message) {
  std::shared_ptr<Incoming> incoming;
  DialNumber dial;
  {
    absl::MutexLock lock(&mutex_);
    if (stream != stream_.get()) return;
    incoming = incoming_;
    dial = dial_;
  }
  const absl::StatusOr<std::string_view> frame = RecordsOfPeerFrame(message);
  std::vector<Record> records;
  absl::Status status = frame.ok() ? incoming->reader.Read({*frame}, &records) : frame.status();
  if (!status.ok()) return Break(dial, std::string(status.message()));
  Credit credit = TakeCredit(dial, SizeBytes(records));
  if (const auto owner = owner_.lock()) {
    status = owner->OnLinkRecords(kind_, dial, std::move(records), std::move(credit));
    if (!status.ok()) return Break(dial, std::string(status.message()));
  }
  credit.reset();
  {
    absl::MutexLock lock(&mutex_);
    if (dial != dial_) return;
    if (incoming->pending_bytes > environment_.options->receive_bytes_max) {
      incoming->stopped = true;
      return;
    }
  }
  stream->Read();
}

Credit OutboundLink::TakeCredit(DialNumber dial, size_t bytes) {
  {
    absl::MutexLock lock(&mutex_);
    if (dial == dial_) incoming_->pending_bytes += bytes;
  }
  return Credit(nullptr, [weak = weak_from_this(), dial, bytes](void*) {
    if (const auto link = weak.lock()) link->ReturnCredit(dial, bytes);
  });
}

void OutboundLink::ReturnCredit(DialNumber dial, size_t bytes) {
  std::shared_ptr<ClientStream> stream;
  {
    absl::MutexLock lock(&mutex_);
    if (dial != dial_) return;
    incoming_->pending_bytes -= bytes;
    if (!incoming_->stopped || incoming_->pending_bytes > environment_.options->receive_bytes_max) {
      return;
    }
    incoming_->stopped = false;
    stream = stream_;
  }
  stream->Read();
}

void OutboundLink::OnClosed(ClientStream* stream, const grpc::Status& status) {
  DialNumber dial;
  std::string target;
  bool greeting = false;
  {
    absl::MutexLock lock(&mutex_);
    if (stream != stream_.get()) return;
    dial = dial_;
    target = target_;
    greeting = phase_ == Phase::kGreeting;
  }
  const std::string why = status.ok() ? "it hung up" : status.error_message();
  if (status.error_code() == grpc::StatusCode::FAILED_PRECONDITION) {
    return Break(dial, why, Fault::kRefused, RefusalOf(status).superseded_by);
  }
  const bool is_own = ReasonOf(status) != peer::v1::REFUSAL_REASON_UNSPECIFIED;
  if (!greeting || is_own || status.error_code() != grpc::StatusCode::UNAVAILABLE) {
    return Break(dial, why);
  }
  Break(dial, absl::StrCat(target, ": ", why), Fault::kUnreached);
}

void OutboundLink::OnWritten(ClientStream* stream) {
  DialNumber dial;
  {
    absl::MutexLock lock(&mutex_);
    if (stream != stream_.get()) return;
    dial = dial_;
  }
  Flush(dial);
}

bool OutboundLink::PushLocked(Record&& record) {
  if (queue_.Push(std::move(record))) return true;
  ++traffic_.dropped;
  if (kind_ != StreamKind::kControl) return false;
  // One older message makes room for one that says the same anew.
  const ShardId shard = record.shard;
  return queue_.DropOldest(shard, record.tag) && queue_.Push(std::move(record));
}

OutboundLink::Queued OutboundLink::Queue(std::vector<Record>* records, When when) {
  absl::MutexLock lock(&mutex_);
  if (phase_ != Phase::kUp) {
    traffic_.dropped += records->size();
    wanted_ = true;
    if (keep_ == Keep::kOnDemand && phase_ == Phase::kIdle) DialLocked();
    return Queued();
  }
  size_t left = 0;
  for (size_t i = 0; i < records->size(); ++i) {
    if (!PushLocked(std::move((*records)[i]))) {
      if (left != i) (*records)[left] = std::move((*records)[i]);
      ++left;
    }
  }
  records->resize(left);
  if (left > 0) room_wanted_ = true;
  // One busy loop must not hold back the Raft messages of the others. Forwards gain by waiting.
  if (writing_ && kind_ != StreamKind::kForward) stream_->Hurry();
  if (writing_ || queue_.empty()) return {dial_, false};
  // Two that may wait have found one another.
  if (when == When::kSoon && !std::exchange(lingers_, true)) {
    environment_.dispatcher->After(kLingerMicros, [weak = weak_from_this(), dial = dial_] {
      if (const auto link = weak.lock()) link->EndLinger(dial);
    });
    return {dial_, false};
  }
  writing_ = true;
  lingers_ = false;
  return {dial_, true};
}

void OutboundLink::EndLinger(DialNumber dial) {
  {
    absl::MutexLock lock(&mutex_);
    if (dial != dial_ || !std::exchange(lingers_, false)) return;
    writing_ = true;
  }
  Flush(dial);
}

void OutboundLink::Flush(DialNumber dial) {
  OutFrame frame;
  std::shared_ptr<ClientStream> stream;
  bool room = false;
  {
    absl::MutexLock lock(&mutex_);
    if (dial == DialNumber() || dial != dial_) return;
    if (phase_ == Phase::kUp && queue_.Next(&frame)) {
      stream = stream_;
      ++traffic_.frames;
      traffic_.bytes += frame.size_bytes();
    } else {
      writing_ = false;
    }
    if (room_wanted_ && queue_.bytes() <= queue_.limits().bytes_max / 2) {
      room_wanted_ = false;
      room = true;
    }
  }
  if (stream != nullptr) stream->Write(ToPeerFrame(std::move(frame)));
  if (!room) return;
  if (const auto owner = owner_.lock()) owner->OnLinkRoom(kind_, dial);
}

DialNumber OutboundLink::Send(std::vector<Record>* records, When when) {
  const Queued queued = Queue(records, when);
  if (queued.flush) Flush(queued.dial);
  return queued.dial;
}

OutboundLink::Traffic OutboundLink::traffic() const {
  absl::MutexLock lock(&mutex_);
  return traffic_;
}

}  // namespace holdfast
