#include "server/net/http2/http2_call.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast {
namespace {

// A stream that carries this much gets the wide window, for links with a long round trip.
constexpr size_t kWidenWindowAtBytes = 256 << 10;
constexpr int32_t kWideWindowBytes = 4 << 20;
constexpr int kStalledTicksMax = 60;
// While other calls are refused for lack of memory.
constexpr int kSlowTicksUnderPressureMax = 3;
// Small responses always get a buffer, so many unread ones must count as a large one does.
constexpr size_t kLightConnectionBytes = 64 << 10;
constexpr size_t kSlowBytesPerTick = 64 << 10;
// Otherwise, a flood of resets would only need to declare a tiny timeout.
constexpr int64_t kTimedOutCallMicrosMin = 500;

// No reason is attached: as after a broken connection, earlier work may have been done.
grpc::Status OutOfBuffers(grpc::StatusCode code = grpc::StatusCode::UNAVAILABLE) {
  return {code,
          "The node ended the call because its network buffers are full. Read responses sooner, or "
          "keep fewer large messages in flight."};
}

grpc::Status UnreadableMessage(MessageReader::Result result) {
  return {grpc::StatusCode::INTERNAL,
          result == MessageReader::Result::kBadFlag
              ? "A message's compression flag does not match the grpc-encoding."
              : "A message cannot be decompressed."};
}

}  // namespace

Http2Call::Http2Call(std::shared_ptr<Http2Session> session, int32_t stream)
    : session_(std::move(session)),
      stream_(stream),
      input_account_(&session_->accounts().requests),
      output_account_(&session_->accounts().responses),
      driver_(session_->parts().table, session_->parts().loop, session_->parts().connection, this) {
}

Http2Call::~Http2Call() { input_account_->Set(&input_counted_, 0); }

void Http2Call::OnHeader(std::string_view name, std::string_view value) {
  headers_.Add(*session_->parts().table, name, value);
}

void Http2Call::Start(std::shared_ptr<Http2Call> self) {
  const rpc::Method* const method = headers_.method();
  driver_.Start(method, std::move(self));
  if (grpc::Status status = headers_.Check(); !status.ok()) return Fail(std::move(status));
  if (method != nullptr && method->audience == rpc::Audience::kNodes &&
      driver_.connection().may_be_node) {
    input_account_ = output_account_ = &session_->accounts().nodes;
  } else if (method != nullptr && method->audience == rpc::Audience::kProbes) {
    input_account_ = output_account_ = &session_->accounts().probes;
  }
  if (headers_.declares_compression()) reader_.AllowCompression();
  if (!CountInput() || !headers_.timeout_micros().has_value()) return;
  if (*headers_.timeout_micros() == 0) return Expire();
  const int64_t now_micros = driver_.loop()->MonotonicMicros();
  deadline_micros_ = now_micros + *headers_.timeout_micros();
  driver_.set_deadline_micros(deadline_micros_);
  WatchDeadline(now_micros);
}

// --- Input.

void Http2Call::OnData(std::string_view bytes) {
  reader_.Append(bytes);
  window_owed_ += bytes.size();
  tick_bytes_ += bytes.size();
  silent_ticks_ = 0;
  if (CountInput()) driver_.OnReadable();
}

void Http2Call::OnInputEnd() {
  input_ended_ = true;
  driver_.OnReadable();
}

Http2Call::Input Http2Call::Read(rpc::Received* message) {
  // After a pause of the process, input comes before the timer. The client has given up on it.
  if (deadline_micros_ != kNoDeadline && headers_.method()->is_stream() &&
      reader_.held_bytes() > 0 && driver_.loop()->MonotonicMicros() >= deadline_micros_)
    Expire();
  if (failed_) return Input::kPending;
  const size_t bytes_max = session_->parts().table->MessageBytesMax(*headers_.method());
  const auto has_room = [this](size_t bytes) { return CountInputWith(bytes); };
  const MessageReader::Result result = reader_.Peek(bytes_max, has_room, message);
  awaits_input_ = result == MessageReader::Result::kIncomplete;
  if (result == MessageReader::Result::kNoRoom) {
    FailForRoom();
  } else if (!awaits_input_ && result != MessageReader::Result::kMessage) {
    Fail(UnreadableMessage(result));
  }
  if (!CountInput()) return Input::kPending;
  if (awaits_input_) return AwaitInput();
  message_bytes_ = message->bytes.size();
  return Input::kMessage;
}

Http2Call::Input Http2Call::AwaitInput() {
  if (closed_ || (input_ended_ && reader_.held_bytes() == 0)) return Input::kEnd;
  if (input_ended_) {
    Fail({grpc::StatusCode::INTERNAL, "The call ended in the middle of a message."});
  } else if (window_owed_ > 0) {
    if (reader_.held_bytes() >= kWidenWindowAtBytes && !std::exchange(window_widened_, true)) {
      nghttp2_session_set_local_window_size(session_->frames(), NGHTTP2_FLAG_NONE, stream_,
                                            kWideWindowBytes);
    }
    nghttp2_session_consume_stream(session_->frames(), stream_, std::exchange(window_owed_, 0));
    session_->FlushSoon();
  }
  return Input::kPending;
}

void Http2Call::Release() {
  if (headers_.method()->is_stream()) {
    reader_.Pop();
  } else {
    reader_.Discard();
    request_bytes_ += message_bytes_;
  }
  CountInput();
}

bool Http2Call::Hold(size_t extra_bytes) {
  // The estimate must not make a legal request too large for a small pool, even an empty one.
  const size_t room = input_account_->bytes_max() / 8 * 7;
  extra_bytes = std::min(extra_bytes, room - std::min(room, reader_.held_bytes()));
  const bool fits = CountInputWith(reader_.held_bytes() + extra_bytes);
  if (fits) request_bytes_ = extra_bytes;
  return fits;
}

bool Http2Call::CountInputWith(size_t reader_bytes) {
  const size_t bytes = sizeof(*this) + headers_.held_bytes() + reader_bytes + request_bytes_;
  return input_account_->Set(&input_counted_, std::max(bytes, input_account_->call_bytes()));
}

bool Http2Call::CountInput() {
  if (!CountInputWith(reader_.held_bytes())) FailForRoom();
  return !failed_;
}

void Http2Call::FailForRoom() {
  // A unary call grows only before its handler runs, so the client can safely retry.
  const bool is_stream = headers_.method() != nullptr && headers_.method()->is_stream();
  Fail(is_stream ? OutOfBuffers() : session_->parts().table->options().overloaded);
}

// --- Output.

bool Http2Call::CountOutput(size_t message_bytes) {
  return output_account_->Set(&output_counted_, std::max(message_bytes, output_held_));
}

bool Http2Call::HoldOutput(size_t bytes) {
  const size_t before = std::exchange(output_held_, bytes);
  if (CountOutput(output_.size()) || bytes <= BufferPool::kFreeBytes) return true;
  output_held_ = before;
  CountOutput(output_.size());
  output_account_->NoteWaiter();
  return false;
}

void Http2Call::Write(std::string encoded) {
  // A small response always goes out: it may acknowledge a command.
  if (!CountOutput(encoded.size()) && encoded.size() > BufferPool::kFreeBytes &&
      output_held_ == 0) {
    DropOutput();
    // A unary call was executed, so its status must not invite a blind retry.
    return Fail(headers_.method()->is_stream() ? OutOfBuffers()
                                               : OutOfBuffers(grpc::StatusCode::UNKNOWN));
  }
  output_ = std::move(encoded);
  output_taken_ = 0;
  has_output_ = true;
  if (!std::exchange(headers_submitted_, true)) {
    SubmitGrpcHeaders(session_->frames(), stream_, headers_.http_status(), nullptr,
                      driver_.HeadersToSend());
  }
  session_->SubmitData(stream_);
}

size_t Http2Call::TakeOutput(uint8_t* out, size_t room) {
  size_t size = 0;
  // The length as five bytes: the first is 0, which is also the flag for "not compressed".
  while (output_taken_ < kGrpcPrefixBytes) {
    if (size == room) return size;
    out[size++] = static_cast<uint8_t>(uint64_t{output_.size()} >>
                                       (8 * (kGrpcPrefixBytes - ++output_taken_)));
  }
  const std::string_view rest = std::string_view(output_).substr(output_taken_ - kGrpcPrefixBytes);
  const size_t count = std::min(rest.size(), room - size);
  std::memcpy(out + size, rest.data(), count);
  output_taken_ += count;
  tick_bytes_ += count;
  if (count == rest.size()) {
    DropOutput();
    driver_.OnWritten();
    // Not earlier: nghttp2 sends HEADERS ahead of queued DATA.
    if (status_ != nullptr) SubmitStatus(*status_);
  }
  return size + count;
}

void Http2Call::DropOutput() {
  if (std::exchange(has_output_, false)) std::string().swap(output_);
  CountOutput(0);
}

void Http2Call::End(const grpc::Status& status, std::string* response) {
  reader_.Discard();
  CountInput();
  awaits_input_ = false;
  if (response != nullptr && !failed_) Write(std::move(*response));
  if (failed_) return;  // Break follows
  status_ = &status;
  if (has_output_) return;
  SubmitStatus(status);
  session_->FlushSoon();
}

void Http2Call::SubmitStatus(const grpc::Status& status) {
  const bool needs_headers = !std::exchange(headers_submitted_, true);
  SubmitGrpcHeaders(session_->frames(), stream_, needs_headers ? headers_.http_status() : "",
                    &status);
}

// --- Ending early.

void Http2Call::Fail(grpc::Status status) {
  if (std::exchange(failed_, true)) return;
  reader_.Discard();
  CountInput();
  driver_.Abort(std::move(status));
}

void Http2Call::Break(const grpc::Status& status) {
  // Trailers cannot follow half a message, so try to complete it.
  if (has_output_ || status_ != nullptr) session_->Flush();
  if (closed_) return;
  if (has_output_) {
    nghttp2_submit_rst_stream(session_->frames(), NGHTTP2_FLAG_NONE, stream_, NGHTTP2_CANCEL);
  } else if (status_ == nullptr) {
    SubmitStatus(status);
  }
  session_->FlushSoon();
  earns_reset_ = true;
  // If the handler's status is queued already, the client will get it.
  const bool is_queued = status_ != nullptr && !has_output_;
  Close(is_queued ? rpc::CallDriver::Delivery::kSent : rpc::CallDriver::Delivery::kLost);
}

void Http2Call::Close(rpc::CallDriver::Delivery delivery) {
  closed_ = true;
  if (delivery == rpc::CallDriver::Delivery::kSent || earns_reset_ || IsPastHalfOfTimeout())
    session_->AllowReset();
  output_held_ = 0;
  DropOutput();
  driver_.OnClosed(delivery);
  session_->Forget(stream_);
}

void Http2Call::Expire() { Fail({grpc::StatusCode::DEADLINE_EXCEEDED, "Deadline Exceeded"}); }

// The client's timer starts before ours, so its reset may arrive before the deadline.
bool Http2Call::IsPastHalfOfTimeout() const {
  if (deadline_micros_ == kNoDeadline) return false;
  const int64_t timeout_micros = headers_.timeout_micros().value_or(0);
  const int64_t open_micros =
      driver_.loop()->MonotonicMicros() - (deadline_micros_ - timeout_micros);
  return open_micros >= std::max(timeout_micros / 2, kTimedOutCallMicrosMin);
}

// Most calls end long before their deadline, and never need a timer.
void Http2Call::WatchDeadline(int64_t now_micros) {
  if (deadline_micros_ - now_micros > Http2Session::kTickMicros) return;
  if (!std::exchange(has_timer_, true)) session_->ExpireAt(stream_, deadline_micros_);
}

void Http2Call::Tick(int64_t now_micros) {
  earns_reset_ = true;
  WatchDeadline(now_micros);
  // A stream may be idle between messages, and a worker may stop reading while it is busy.
  const bool owes_input =
      awaits_input_ && (reader_.held_bytes() > 0 || !headers_.method()->is_stream());
  if (owes_input) ++silent_ticks_;
  const bool is_slow =
      std::exchange(tick_bytes_, 0) < kSlowBytesPerTick && (owes_input || has_output_);
  slow_ticks_ = is_slow ? slow_ticks_ + 1 : 0;
  const bool hoards_input =
      input_account_->is_under_pressure() && input_counted_ > BufferPool::kFreeBytes;
  const bool hoards_output = output_account_->is_under_pressure() &&
                             (output_counted_ > BufferPool::kFreeBytes ||
                              (has_output_ && output_account_->bytes() > kLightConnectionBytes));
  if (silent_ticks_ > kStalledTicksMax) {
    Fail({grpc::StatusCode::UNAVAILABLE, "The rest of a message did not arrive in time."});
  } else if ((hoards_input || hoards_output) && slow_ticks_ > kSlowTicksUnderPressureMax) {
    Fail(OutOfBuffers());
  }
}

}  // namespace holdfast
