// Enqueues many jobs over one EnqueueStream, with a bounded number of messages on their way.
//
// Each message has a request id, so that after a broken connection what was not acknowledged is
// sent again, to the next node if there is one, without a job being added twice. A new stream
// starts with one message in flight, so it makes progress even if a proxy resets every stream
// after a number of bytes. If warnings are rejected, only one message is ever in flight, so that
// no later job passes a rejected one.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_JOBS_BATCH_ENQUEUER_H_
#define HOLDFAST_CLI_JOBS_BATCH_ENQUEUER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/monotonic_time.h"
#include "client/client.h"

namespace holdfast {

class BatchEnqueuer {
 public:
  // Fills in queue and jobs of the next message. False: there are no more. An error ends Run.
  using Source = std::function<absl::StatusOr<bool>(v1::EnqueueStreamRequest*)>;
  // Called after every acknowledgement.
  using Progress = std::function<void()>;
  // Called with the final answer to each message. The messages have the sequences 1, 2, 3...
  using OnAnswer = std::function<void(const v1::EnqueueAcknowledgement&)>;
  BatchEnqueuer(Client* client, Source source, Progress progress, OnAnswer on_answer = nullptr);

  // Until the source has no more. Errors: of the source; of the stream, when for
  // Client::Options::timeout nothing was acknowledged on any; what was is in the counts. If a
  // whole message is refused, Run waits for those in flight and returns that error. If more jobs
  // may be stored than the counts say, the error is UNKNOWN or UNAVAILABLE.
  absl::Status Run();

  uint64_t enqueued() const { return enqueued_; }
  uint64_t deduplicated() const { return deduplicated_; }
  uint64_t refused() const { return refused_; }
  uint64_t answered() const { return enqueued_ + deduplicated_ + refused_; }
  const google::rpc::Status& first_refusal() const { return first_refusal_; }

 private:
  using Stream = grpc::ClientReaderWriter<v1::EnqueueStreamRequest, v1::EnqueueStreamResponse>;
  struct OpenMessage {
    v1::EnqueueStreamRequest request = {};
    // When it was written to the present stream. InfiniteFuture: it was not, or it was refused.
    MonotonicTime written = MonotonicTime::InfiniteFuture();
    // Since when an earlier stream may have executed it. InfiniteFuture: none has.
    MonotonicTime in_doubt_since = MonotonicTime::InfiniteFuture();
  };

  absl::Status RunStreams();
  // Sends and reads until the source ends or the stream breaks.
  absl::Status RunStream(const Node& node);
  // Sends what is open, then more, for as long as the stream takes it.
  void Send(Stream* stream);
  // Appends the source's next message to open_. False: there are no more.
  bool Fetch();
  // Reads one response. False: the stream has ended.
  bool Receive(Stream* stream);
  void Take(const v1::EnqueueAcknowledgement& acknowledgement);
  void Count(const v1::EnqueueAcknowledgement& acknowledgement);
  MonotonicTime InDoubtSince() const;

  Client* const client_;
  const Source source_;
  const Progress progress_;
  const OnAnswer on_answer_;
  std::deque<OpenMessage> open_;  // sent or to be sent, not acknowledged
  size_t window_;                 // how many messages may be in flight
  bool source_ended_ = false;
  bool source_is_slow_ = false;
  absl::Status error_;  // of the source, or of the first message that was refused as a whole
  bool refused_in_doubt_ = false;  // a repeat was refused, but the original may have been executed

  // Of the present stream.
  size_t sent_ = 0;  // the first of open_
  bool heard_ = false;
  absl::Status passing_refusal_;  // ends the stream, so that the next one repeats in order

  uint64_t sequence_ = 0;
  uint64_t enqueued_ = 0;
  uint64_t deduplicated_ = 0;
  uint64_t refused_ = 0;
  google::rpc::Status first_refusal_;
  // The first break since the last acknowledgement; none: InfiniteFuture.
  MonotonicTime failing_since_ = MonotonicTime::InfiniteFuture();
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_BATCH_ENQUEUER_H_
