#include "server/frontend/beanstalk/session.h"

#include <functional>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"
#include "server/api/outcome_table.h"
#include "server/frontend/beanstalk/refusal.h"
#include "server/frontend/beanstalk/reply.h"

namespace holdfast::beanstalk {
namespace {

// A client without credentials must not keep one of the node's connections.
constexpr int64_t kLoginTimeoutMicros = 30'000'000;
// For a dismissed connection to get its last replies.
constexpr int64_t kLastRepliesMicros = 2'000'000;

enum class Manner : uint8_t {
  kLocal,    // answered from what the session knows
  kCommand,  // may be under way together with others of its shard
  kAlone,    // one at a time
};

Manner MannerOf(const Request& request) {
  if (request.flaw != Flaw::kNone) return Manner::kLocal;
  switch (request.verb) {
    case Verb::kUse:
    case Verb::kWatch:
    case Verb::kIgnore:
    case Verb::kListTubeUsed:
    case Verb::kListTubesWatched:
    case Verb::kQuit:
      return Manner::kLocal;
    case Verb::kPut:
    case Verb::kDelete:
    case Verb::kRelease:
    case Verb::kBury:
    case Verb::kTouch:
    case Verb::kKickJob:
    case Verb::kPauseTube:
      return Manner::kCommand;
    case Verb::kKick:
      return request.number <= kKickMax ? Manner::kCommand : Manner::kAlone;
    default:
      return Manner::kAlone;
  }
}

// Names the shard of a command. The shard of a tube is not known here: its name stands for it.
uint64_t StrandOf(const Request& request, std::string_view used, uint32_t shards) {
  switch (request.verb) {
    case Verb::kPut:
    case Verb::kKick:
      return shards + std::hash<std::string_view>()(used) / 2;
    case Verb::kPauseTube:
      return shards + std::hash<std::string_view>()(request.tube) / 2;
    default:
      return request.id % shards;
  }
}

}  // namespace

struct Session::HeldRequest {
  explicit HeldRequest(const Request& from)
      : tube(from.tube), body(from.body), line(from.line), request(from) {
    request.tube = tube;
    request.body = body;
    request.line = line;
  }
  HeldRequest(const HeldRequest&) = delete;
  HeldRequest& operator=(const HeldRequest&) = delete;

  const std::string tube;
  const std::string body;
  const std::string line;
  Request request;
};

Session::Session(NodeView* node, EventLoop* loop, int fd, std::function<void(Session*)> ended)
    : node_(node),
      loop_(loop),
      ended_(std::move(ended)),
      stream_(std::make_unique<Stream>(loop, fd, static_cast<Stream::Handler*>(this), node->tls)),
      parser_(node->job_bytes_max),
      buffers_(&node->buffers),
      replies_(stream_.get(), kPipelineMax),
      counts_(&node->counters),
      tubes_(node, kTubesMax),
      access_(node, stream_.get()) {}

Session::~Session() { CHECK(phase_ == Phase::kClosed); }

void Session::Start() {
  access_.set_on_lapse([weak = weak_from_this(), loop = loop_] {
    loop->Post([weak] {
      const std::shared_ptr<Session> self = weak.lock();
      if (self == nullptr) return;
      if (MutantIs(Mutant::kRevocationCountsLoss)) return self->stream_->Close();
      self->Dismiss();
    });
  });
  if (access_.AwaitsLogin()) {
    loop_->RunAt(loop_->MonotonicMicros() + kLoginTimeoutMicros, [this, weak = weak_from_this()] {
      const std::shared_ptr<Session> self = weak.lock();
      if (self == nullptr || phase_ == Phase::kClosed || !access_.AwaitsLogin()) return;
      node_->refusals.Stalled("it did not log in", stream_->peer());
      Dismiss();
    });
  }
  stream_->Start();
}

void Session::Dismiss() {
  if (phase_ == Phase::kClosed) return;
  quitting_ = true;
  held_.reset();
  CancelReserve();
  AskGathered();  // finishes the stream instead
  FinishIfDone();
  loop_->RunAt(loop_->MonotonicMicros() + kLastRepliesMicros, [weak = weak_from_this()] {
    const std::shared_ptr<Session> self = weak.lock();
    if (self != nullptr) self->stream_->Close();
  });
}

void Session::End() {
  quitting_ = true;
  stream_->Close();
  leasing_ = false;  // the engine itself ends what it leases to a closed holder
  WindUp();
}

// --- Requests in.

bool Session::MayTake() const {
  const bool alone = pace_ == Pace::kAlone && replies_.awaited() > 0;
  return held_ == nullptr && !alone && !quitting_ && replies_.awaited() < kPipelineMax &&
         replies_.body_bytes() < kPipelineBytesMax && stream_->unsent() < kUnsentMax;
}

size_t Session::OnInput(std::string_view bytes) {
  std::string_view rest = bytes;
  taking_ = true;
  for (bool more = true; more;) {
    while (MayTake()) {
      const std::optional<Request> request = parser_.Next(&rest);
      counts_.CountPuts(parser_.puts_begun());
      if (!request.has_value()) break;
      Take(*request);
    }
    more = pace_ == Pace::kGathering;
    AskGathered();  // may be answered at once
  }
  taking_ = false;
  if (phase_ == Phase::kClosed) return bytes.size();
  parser_.Release();
  if (presence_ != nullptr) presence_->Heard();
  const size_t held_bytes = held_ == nullptr ? 0 : held_->body.size();
  if (!buffers_.CountBodies(held_bytes + parser_.partial_body_bytes())) {
    parser_.DropBody();
    buffers_.CountBodies(held_bytes);
  }
  if (parser_.partial_body_bytes() > 0 || stream_->unsent() >= kUnsentMax) WatchBuffers();
  if (rest.empty() && parser_.mid_request()) stream_->AcknowledgeNow();
  FinishIfDone();
  return bytes.size() - rest.size();
}

void Session::Take(const Request& request) {
  if (pace_ == Pace::kGathering) {
    if (access_.MayGatherReserves() && reserves_->Join(request)) {
      counts_.CountCommand(request.verb);
      replies_.Open(0);
    } else {
      held_ = std::make_unique<HeldRequest>(request);
    }
    return;
  }
  const Manner manner = MannerOf(request);
  bool must_wait = manner == Manner::kAlone;
  if (manner == Manner::kCommand && node_->shards > 1) {
    const uint64_t strand = StrandOf(request, tubes_.used(), node_->shards);
    must_wait = std::exchange(strand_, strand) != strand;
  }
  if (must_wait && replies_.awaited() > 0) {
    held_ = std::make_unique<HeldRequest>(request);
  } else {
    Begin(request);
  }
}

void Session::Begin(const Request& request) {
  if (IsForeign(request.flaw)) {
    node_->refusals.Foreign(request.flaw, stream_->peer());
    if (request.flaw == Flaw::kHttp) AppendNotHttp(stream_->Output());
    quitting_ = true;
    return;
  }
  const bool well_formed = request.flaw == Flaw::kNone || request.flaw == Flaw::kJobTooBig;
  // A put whose body was to be taken in has been counted when its line came.
  if (well_formed && (request.verb != Verb::kPut || request.flaw == Flaw::kJobTooBig)) {
    counts_.CountCommand(request.verb);
  }
  if (request.flaw == Flaw::kNone && request.verb == Verb::kQuit) {
    quitting_ = true;
    return;
  }
  const Place place = replies_.Open(request.body.size());
  if (request.flaw != Flaw::kNone) {
    if (RefusalLog::LogsBad()) {
      RefusalLog::Bad(WhyRefused(request, node_->job_bytes_max), stream_->peer());
    }
    return AnswerWord(place, FlawWord(request.flaw));
  }
  const Manner manner = MannerOf(request);
  pace_ = manner == Manner::kAlone ? Pace::kAlone : Pace::kPipelined;
  return manner == Manner::kLocal ? AnswerLocally(request, place) : CarryOut(request, place);
}

void Session::AnswerLocally(const Request& request, Place place) {
  switch (request.verb) {
    case Verb::kListTubesWatched: {
      Yaml yaml;
      for (const TubeTable::Ref& tube : tubes_.watched()) yaml.Item(tube->name);
      AppendData(replies_.At(place), yaml.text());
      return replies_.Finish(place);
    }
    case Verb::kWatch:
      if (!tubes_.Watch(request.tube)) return AnswerWord(place, "OUT_OF_MEMORY");
      break;
    case Verb::kIgnore:
      if (!tubes_.Ignore(request.tube)) return AnswerWord(place, "NOT_IGNORED");
      break;
    case Verb::kUse:
      tubes_.Use(request.tube);
      [[fallthrough]];
    default:
      AppendName(replies_.At(place), "USING", tubes_.used());
      return replies_.Finish(place);
  }
  if (presence_ != nullptr) presence_->Watches(access_.TubesToReserve(tubes_));
  AppendNumber(replies_.At(place), "WATCHING", tubes_.watched().size());
  replies_.Finish(place);
}

void Session::CarryOut(const Request& request, Place place) {
  const JobId job(request.id);
  if (const auto verdict = access_.Admit(request, tubes_, jobs_); !verdict.reply.empty()) {
    if (verdict.closes) quitting_ = true;
    return AnswerWord(place, verdict.reply);
  }
  switch (request.verb) {
    case Verb::kPut:
      return Put(request, place);
    case Verb::kReserve:
    case Verb::kReserveWithTimeout:
      counts_.BecomeWorker();
      reserves_ = ReserveBatch(request, place, node_->job_bytes_max);
      pace_ = Pace::kGathering;
      return;
    case Verb::kReserveJob:
      return ReserveJob(job, place);
    case Verb::kDelete:
    case Verb::kRelease:
    case Verb::kBury:
      return Settle(request, place);
    case Verb::kTouch:
      return Touch(job, place);
    case Verb::kKick:
      return Kick(place, KickFrom::kBuriedElseDelayed, request.number, 0);
    case Verb::kKickJob:
      return ExecuteFor(place, "KICKED", KickJobsCommand{.jobs = {job}});
    case Verb::kPauseTube: {
      const bool in_use = node_->tubes.Find(request.tube).has_value();
      return ExecuteFor(
          place, "PAUSED",
          PauseQueueCommand{.queue = request.tube,
                            .duration = LogDuration::Seconds(request.number),
                            .existence = in_use ? Existence::kCreate : Existence::kRequire});
    }
    default:
      return Inquire(
          std::make_unique<Inquiry>(request, tubes_.used(), node_, access_.permissions()), place);
  }
}

void Session::Continue() {
  if (presence_ != nullptr) presence_->Holds(jobs_.size());
  if (taking_ || phase_ == Phase::kClosed) return;
  if (held_ != nullptr && replies_.awaited() == 0) {
    const std::unique_ptr<HeldRequest> held = std::move(held_);
    taking_ = true;
    buffers_.CountBodies(0);
    Begin(held->request);
    // Equal reserves may follow in the input.
    if (!stream_->has_input()) AskGathered();
    taking_ = false;
    if (phase_ == Phase::kClosed) return;
  }
  FinishIfDone();
  if (stream_->unsent() >= kUnsentMax) WatchBuffers();
  if (MayTake()) stream_->Resume();
}

void Session::WatchBuffers() {
  if (!buffers_.PlanLook()) return;
  const int64_t at = loop_->MonotonicMicros() + node_->buffers.limits.look_every_micros;
  loop_->RunAt(at, [this, weak = weak_from_this()] {
    const std::shared_ptr<Session> self = weak.lock();
    if (self == nullptr || phase_ == Phase::kClosed) return;
    using Verdict = BufferWatch::Verdict;
    const Verdict verdict = buffers_.Look({.awaits_body = parser_.partial_body_bytes() > 0,
                                           .unsent = stream_->unsent(),
                                           .sent_ever = stream_->sent_ever()});
    if (verdict == Verdict::kIdle) return;
    if (verdict == Verdict::kLookAgain) return WatchBuffers();
    node_->refusals.Stalled(
        verdict == Verdict::kBodyStalled
            ? "it stopped sending in the middle of a job's body"
            : "it does not read its replies, and the room for unread replies is used up",
        stream_->peer());
    End();
  });
}

// --- Replies out.

void Session::AnswerWord(Place place, std::string_view word) {
  AppendWord(replies_.At(place), word);
  replies_.Finish(place);
}

void Session::AnswerFailure(Place place, const absl::Status& status) {
  const std::string_view word = AnswerFor(TroubleOf(status)).beanstalkd;
  if (word.starts_with('(')) {
    quitting_ = true;
    return stream_->Finish();
  }
  if (word != "-" && word != "INTERNAL_ERROR") return AnswerWord(place, word);
  node_->refusals.Failed(std::string(status.message()), stream_->peer());
  AnswerWord(place, "INTERNAL_ERROR");
}

// --- The end.

void Session::CancelReserve() {
  if (reserves_.has_value() && pace_ != Pace::kGathering) {
    node_->engine->CancelReserve(reserves_->id);
  }
}

void Session::OnPeerDone() {
  phase_ = Phase::kPeerDone;
  CancelReserve();
}

void Session::OnInputEnd() {
  phase_ = Phase::kInputEnded;
  FinishIfDone();
}

void Session::FinishIfDone() {
  const bool last = quitting_ || phase_ == Phase::kInputEnded;
  if (last && replies_.awaited() == 0 && held_ == nullptr) stream_->Finish();
}

void Session::OnClosed() {
  Leave();
  socket_closed_ = true;
  WindUp();
}

void Session::Leave() {
  if (std::exchange(phase_, Phase::kClosed) == Phase::kClosed) return;
  // Without leases, and none on its way, there is nothing to release and nothing to log.
  if (!jobs_.empty() || replies_.awaited() > 0) {
    at_close_ = quitting_ ? LeasesAtClose::kRelease : LeasesAtClose::kLose;
  }
  CancelReserve();
  tubes_.SetWaiting(false);
  // Few clients send `quit`, so only one that leaves jobs behind counts as lost.
  if (presence_ != nullptr && !quitting_ && !jobs_.empty()) presence_->Lost();
  presence_.reset();
  access_.Leave();
  tubes_.Leave();
  counts_.Leave();
  buffers_.Leave();
  WindUp();
}

void Session::WindUp() {
  if (leasing_) return;
  if (!holder_.none()) node_->engine->CloseHolder(std::exchange(holder_, Holder()), at_close_);
  if (socket_closed_ && ended_ != nullptr) std::exchange(ended_, nullptr)(this);
}

}  // namespace holdfast::beanstalk
