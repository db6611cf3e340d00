// One connection: takes requests off the stream, asks the engine, answers in order.
//
//   stream ─▶ Parser ─▶ Take ─┬─ local (use, watch, errors) ──────────────┐
//                             ├─ command ─▶ engine ─▶ outcome ────────────┤
//                             └─ alone ──▶ engine ─▶ outcome, steps ──────┤
//                                                                         ▼
//   stream ◀──────────────────── replies, in the order of the requests ───┘
//
// Commands to one shard are in flight together. A command to another shard waits until all requests
// before it are answered, and so does a request that reads or reserves. Requests behind one that
// reads or reserves wait for its answer. Only equal reserves in a row ask for their jobs as one,
// and so share a log entry.
//
// A reservation is a lease of the connection's holder, which is closed with the connection. If the
// outcome of a command cannot be known, the connection is closed without a reply. Jobs that are
// granted too late for a reply go back before the holder closes, so they count no attempt or loss.
//
// The session decides, and its parts own their data: ReplyQueue (replies in order), ReserveBatch (a
// reserve that waits), HeldJobs, ConnectionTubes, ConnectionCounts, ConnectionAccess, and an
// Inquiry for each request that only reads.
//
// Bounds: kPipelineMax replies that are awaited, with kPipelineBytesMax bytes of bodies; beyond
// kUnsentMax unsent bytes no request is taken; kTubesMax watched tubes; reserves as ReserveBatch
// says; bodies that are arriving and replies that are not read as BufferWatch says.
// Thread-safety: loop-bound; callbacks of the engine post to the loop. Ownership: its callbacks
// share it; `node` and the loop outlive it.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_SESSION_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_SESSION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "server/engine/engine.h"
#include "server/frontend/beanstalk/buffer_watch.h"
#include "server/frontend/beanstalk/connection_access.h"
#include "server/frontend/beanstalk/connection_counts.h"
#include "server/frontend/beanstalk/connection_tubes.h"
#include "server/frontend/beanstalk/held_jobs.h"
#include "server/frontend/beanstalk/inquiry.h"
#include "server/frontend/beanstalk/node_view.h"
#include "server/frontend/beanstalk/parser.h"
#include "server/frontend/beanstalk/reply_queue.h"
#include "server/frontend/beanstalk/reserve_batch.h"
#include "server/net/stream.h"
#include "server/services/calls/worker_registry.h"

namespace holdfast::beanstalk {

class Session final : public std::enable_shared_from_this<Session>, private Stream::Handler {
 public:
  static constexpr size_t kPipelineMax = 256;
  static constexpr size_t kPipelineBytesMax = 1 << 20;
  static constexpr size_t kUnsentMax = 256 << 10;
  static constexpr size_t kTubesMax = kQueuesPerReserveMax;

  // Takes over `fd`. `ended` is called once, when the socket and the holder have been closed.
  Session(NodeView* node, EventLoop* loop, int fd, std::function<void(Session*)> ended);
  ~Session();

  void Start();
  // These two end the connection for the server's own reasons, so its jobs count no loss.
  // Answers the commands in flight first, for a limited time. A reserve gets no reply.
  void Dismiss();
  // Closes now, and waits for nothing.
  void End();
  // See Stream.
  void LookForPeer() { stream_->LookForPeer(); }

 private:
  using Place = ReplyQueue::Place;
  using Lease = HeldJobs::Lease;

  // How far the connection is on its way to its end. Each phase includes the ones before it.
  enum class Phase : uint8_t {
    kOpen,
    kPeerDone,    // the client sends no more, or is gone; some input may not have been taken yet
    kInputEnded,  // all input has been taken
    kClosed,      // nothing is read or written any more; the socket may linger
  };
  // What may begin before the last request is answered.
  enum class Pace : uint8_t {
    kPipelined,  // commands to the same shard
    kGathering,  // reserves that are equal to it: the engine has not been asked yet
    kAlone,      // nothing
  };
  // A request that waits until all before it are answered, with its bytes.
  struct HeldRequest;

  // --- Stream::Handler.
  size_t OnInput(std::string_view bytes) override;
  void OnPeerDone() override;
  void OnInputEnd() override;
  void OnHalfClosed() override { Leave(); }
  void OnClosed() override;

  // --- Requests in, replies out (session.cc).
  bool MayTake() const;
  // Begins the request, or holds it until all before it are answered.
  void Take(const Request& request);
  void Begin(const Request& request);
  // Answers a request on the connection's own tubes.
  void AnswerLocally(const Request& request, Place place);
  void CarryOut(const Request& request, Place place);
  // Something may have been answered: goes on with what waited for that.
  void Continue();
  void FinishIfDone();
  // Keeps looking at the connection until its buffers are empty, and closes it if it stalls.
  void WatchBuffers();
  void AnswerWord(Place place, std::string_view word);
  // Answers `word` if a command on one job was done.
  void AnswerOutcome(Place place, std::string_view word, const ExecuteResult& result);
  // Tells why a command was not done, or closes the connection if that cannot be known.
  void AnswerFailure(Place place, const absl::Status& status);

  // --- The end (session.cc).
  void CancelReserve();
  // Enters Phase::kClosed. May be repeated.
  void Leave();
  // Closes the holder and then reports the end, as far as each is due. May be repeated.
  void WindUp();

  // A callback for the engine. It returns to the loop, calls then(this, result) unless the
  // connection is closed, and continues.
  template <class Result, class Then>
  absl::AnyInvocable<void(Result) &&> Back(Then then) {
    static constexpr auto kRun = [](Session* self, Then* then, Result* result) {
      if (self->phase_ == Phase::kClosed) return;
      (*then)(self, std::move(*result));
      self->Continue();
    };
    return [self = shared_from_this(), then = std::move(then)](Result result) mutable {
      EventLoop* const loop = self->loop_;
      if (loop->IsCurrent()) return kRun(self.get(), &then, &result);
      loop->Post([self = std::move(self), then = std::move(then),
                  result = std::move(result)]() mutable { kRun(self.get(), &then, &result); });
    };
  }
  template <class Then>
  void Execute(CommandBody body, Then then) {
    Engine* const engine = access_.EngineFor(body);
    engine->Execute({.request = {}, .body = std::move(body)}, Back<ExecuteResult>(std::move(then)),
                    kNoClient);
  }

  // --- Commands and queries (session_commands.cc).
  void Put(const Request& request, Place place);
  // Deletes, releases or buries a job, as a rule one that this connection has reserved.
  void Settle(const Request& request, Place place);
  void Touch(JobId job, Place place);
  // Executes a command that needs no lease, and answers `word` if it was done.
  void ExecuteFor(Place place, std::string_view word, CommandBody body);
  // `left`: how many jobs to kick; `kicked`: how many have been.
  void Kick(Place place, KickFrom from, uint64_t left, uint64_t kicked);
  // Asks all that the inquiry takes, then answers.
  void Inquire(std::unique_ptr<Inquiry> inquiry, Place place);

  // --- Reservations (session_reserve.cc).
  // As Back, for a request that may lease jobs. If the session is ending, they go back instead.
  template <class Then>
  ExecuteDone BackWithJobs(Then then);
  // True: the session is ending, so the request gets no reply and its jobs have gone back.
  bool DeclineJobs(const ExecuteResult& result);
  // Asks for the jobs of reserves_ if more requests could join it until now.
  void AskGathered();
  void AskReserve();
  void OnReserved(const ExecuteResult& result);
  // Lets `answer`, which is given the place of the first, answer the first `count` requests of
  // reserves_. Asks again for the others.
  void AnswerReserves(uint32_t count, absl::FunctionRef<void(Place)> answer);
  void ReserveJob(JobId job, Place place);
  // Answers RESERVED, or gives the job back if its payload is damaged.
  void AnswerJob(const ExecuteResult& result, size_t index, Place place);
  // The holder of this connection's leases. The first reserve opens it.
  Holder MyHolder();

  NodeView* const node_;
  EventLoop* const loop_;
  std::function<void(Session*)> ended_;  // nullptr: it has been called
  const std::unique_ptr<Stream> stream_;
  Parser parser_;
  BufferWatch buffers_;

  Phase phase_ = Phase::kOpen;
  bool quitting_ = false;  // by `quit` or by the server: no more requests are taken
  bool taking_ = false;    // requests are being taken: Continue() is for later
  bool leasing_ = false;   // the engine owes an answer that may bring jobs
  bool socket_closed_ = false;
  LeasesAtClose at_close_ = LeasesAtClose::kExpire;  // set by Leave
  Pace pace_ = Pace::kPipelined;
  uint64_t strand_ = 0;  // of the last command
  std::unique_ptr<HeldRequest> held_;

  ReplyQueue replies_;
  ConnectionCounts counts_;
  ConnectionTubes tubes_;
  HeldJobs jobs_;
  ConnectionAccess access_;
  std::unique_ptr<WorkerPresence> presence_;  // from the first reserve on
  Holder holder_;                             // none() before the first reserve, and once closed
  std::optional<ReserveBatch> reserves_;
  std::string worker_;  // its name in records; empty until it is given a job that keeps one
};

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_SESSION_H_
