#include "server/net/http2/http2_session.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "server/net/blocks/block_cache.h"
#include "server/net/http2/grpc_headers.h"
#include "server/net/http2/http2_call.h"

namespace holdfast {
namespace {

// High, because each waiting Reserve is a stream, and clients queue their calls at the limit.
constexpr uint32_t kHttp2StreamsMax = 10'000;
constexpr uint32_t kHttp2StreamWindowBytes = 1 << 20;
// It reopens as data arrives, so one stalled stream never blocks another.
constexpr int32_t kHttp2ConnectionWindowBytes = 32 << 20;
constexpr size_t kHttp2UnsentBytesMax = 128 << 10;
constexpr size_t kHttp2QueuedFramesMax = 1000;
constexpr int kHttp2IdlePingsPerTickMax = 20;
// A client may cancel all its calls at once.
constexpr int64_t kHttp2ResetBurst = 2 * int64_t{kHttp2StreamsMax};
constexpr int64_t kHttp2ResetsPerTick = 2000;
constexpr size_t kHttp2SliceBytes = 2 << 10;
// Without a tick for this long, the process was paused.
constexpr int64_t kHttp2PausedMicros = 3 * Http2Session::kTickMicros;
// Idle clients of gRPC's C core do not answer a ping promptly.
constexpr int64_t kGoAwayPatienceMicros = 100'000;

std::string_view Http2Text(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

bool OpensCall(const nghttp2_frame& frame) {
  return frame.hd.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST;
}

bool EndsHttp2Stream(const nghttp2_frame& frame) {
  return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
         (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

// nginx and HAProxy add no header by default, but no gRPC library has their settings. nginx turns
// header compression off. HAProxy allows streams from the server, although it forbids pushes.
bool AreSettingsOfProxy(const nghttp2_settings& settings) {
  bool forbids_pushes = false;
  bool allows_streams = false;
  for (const auto& [id, value] : std::span(settings.iv, settings.niv)) {
    if (id == NGHTTP2_SETTINGS_HEADER_TABLE_SIZE && value == 0) return true;
    forbids_pushes |= id == NGHTTP2_SETTINGS_ENABLE_PUSH && value == 0;
    allows_streams |= id == NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS && value > 0;
  }
  return forbids_pushes && allows_streams;
}

bool IsHeaderOfProxy(std::string_view name) {
  return name.starts_with("x-forwarded-") || name == "forwarded" || name == "via";
}

}  // namespace

struct Http2Session::Callbacks {
  static int OnBeginHeaders(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    auto* const self = static_cast<Http2Session*>(user);
    // The client retries the streams after a GOAWAY, so they must not start while it is queued.
    if (!OpensCall(*frame) || self->failed_ || self->phase_ == Phase::kGoAwaySent) return 0;
    const int32_t stream = frame->hd.stream_id;
    ++self->calls_ever_;
    self->calls_.emplace(stream, std::make_shared<Http2Call>(self->shared_from_this(), stream));
    return 0;
  }

  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                      void* user) {
    auto* const self = static_cast<Http2Session*>(user);
    if (self->calls_ever_ == 1) self->may_close_ |= IsHeaderOfProxy(Http2Text(name, name_size));
    Http2Call* const call = self->Find(frame->hd.stream_id);
    if (call != nullptr && OpensCall(*frame))
      call->OnHeader(Http2Text(name, name_size), Http2Text(value, value_size));
    return 0;
  }

  static int OnData(nghttp2_session* frames, uint8_t, int32_t stream, const uint8_t* data,
                    size_t size, void* user) {
    auto* const self = static_cast<Http2Session*>(user);
    self->idle_pings_ = 0;
    nghttp2_session_consume_connection(frames, size);
    if (Http2Call* const call = self->Find(stream)) call->OnData(Http2Text(data, size));
    return 0;
  }

  static int OnFrame(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    auto* const self = static_cast<Http2Session*>(user);
    if (const auto it = self->calls_.find(frame->hd.stream_id); it != self->calls_.end()) {
      if (OpensCall(*frame)) it->second->Start(it->second);
      if (EndsHttp2Stream(*frame)) it->second->OnInputEnd();
    }
    if (frame->hd.type == NGHTTP2_RST_STREAM && --self->resets_left_ < 0)
      self->Fail(NGHTTP2_INTERNAL_ERROR, "too_many_resets");
    self->may_close_ |= frame->hd.type == NGHTTP2_GOAWAY ||
                        (frame->hd.type == NGHTTP2_SETTINGS && AreSettingsOfProxy(frame->settings));
    if (frame->hd.type != NGHTTP2_PING) return 0;
    if ((frame->hd.flags & NGHTTP2_FLAG_ACK) != 0) {
      self->SendFinalGoAway();
    } else if (++self->idle_pings_ > kHttp2IdlePingsPerTickMax) {
      // gRPC's clients know this text, and slow down.
      self->Fail(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
    }
    return 0;
  }

  static int OnFrameSent(nghttp2_session* frames, const nghttp2_frame* frame, void* user) {
    auto* const self = static_cast<Http2Session*>(user);
    const int32_t stream = frame->hd.stream_id;
    if (stream != 0) self->idle_pings_ = 0;
    // nghttp2 has found a flood or a protocol error. It would let open streams continue.
    if (frame->hd.type == NGHTTP2_GOAWAY && frame->goaway.error_code != NGHTTP2_NO_ERROR)
      self->failed_ = true;
    if (!EndsHttp2Stream(*frame)) return 0;
    if (Http2Call* const call = self->Find(stream)) call->Close(rpc::CallDriver::Delivery::kSent);
    // The client can stop sending (RFC 9113, section 8.1).
    if (nghttp2_session_get_stream_remote_close(frames, stream) == 0) {
      nghttp2_submit_rst_stream(frames, NGHTTP2_FLAG_NONE, stream, NGHTTP2_NO_ERROR);
    }
    return 0;
  }

  static int OnStreamClosed(nghttp2_session*, int32_t stream, uint32_t, void* user) {
    if (Http2Call* const call = static_cast<Http2Session*>(user)->Find(stream)) {
      call->Close(rpc::CallDriver::Delivery::kLost);
    }
    return 0;
  }

  static ssize_t FillData(nghttp2_session*, int32_t stream, uint8_t* out, size_t room,
                          uint32_t* flags, nghttp2_data_source*, void* user) {
    Http2Call* const call = static_cast<Http2Session*>(user)->Find(stream);
    if (call == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    const size_t size = call->TakeOutput(out, room);
    if (!call->has_output()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }

  static nghttp2_session* NewSession(Http2Session* self) {
    nghttp2_session_callbacks* callbacks = nullptr;
    CHECK_EQ(nghttp2_session_callbacks_new(&callbacks), 0);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, OnBeginHeaders);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, OnFrame);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, OnFrameSent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnStreamClosed);
    nghttp2_option* options = nullptr;
    CHECK_EQ(nghttp2_option_new(&options), 0);
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_option_set_no_closed_streams(options, 1);
    // Otherwise, nghttp2 drops a header whose value ends with a space, such as a pasted token.
    nghttp2_option_set_no_rfc9113_leading_and_trailing_ws_validation(options, 1);
    // nghttp2 cannot distinguish timeouts from a flood, so OnFrame counts the resets.
    nghttp2_option_set_stream_reset_rate_limit(options, UINT32_MAX, UINT32_MAX);
    nghttp2_session* frames = nullptr;
    auto memory = BlockAllocator<nghttp2_mem>();
    CHECK_EQ(nghttp2_session_server_new3(&frames, callbacks, self, options, &memory), 0);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    return frames;
  }
};

Http2Session::Http2Session(Parts parts)
    : parts_(std::move(parts)),
      accounts_{BufferPool::Account(&parts_.pools->requests),
                BufferPool::Account(&parts_.pools->responses),
                BufferPool::Account(&parts_.pools->nodes),
                BufferPool::Account(&parts_.pools->probes)},
      frames_(Callbacks::NewSession(this)),
      ticked_micros_(parts_.loop->MonotonicMicros()),
      resets_left_(kHttp2ResetBurst) {
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kHttp2StreamsMax},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kHttp2StreamWindowBytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kGrpcHeaderBytesMax},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1}};
  nghttp2_submit_settings(frames_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
  nghttp2_session_set_local_window_size(frames_, NGHTTP2_FLAG_NONE, 0, kHttp2ConnectionWindowBytes);
  parts_.connection->probe = [this](std::function<void()> heard) { Probe(std::move(heard)); };
}

Http2Session::~Http2Session() { CHECK(frames_ == nullptr); }

void Http2Session::OnHeard() {
  parts_.connection->heard_micros = parts_.loop->MonotonicMicros();
  if (probes_.empty()) return;
  for (std::function<void()>& heard : std::exchange(probes_, {}))
    parts_.loop->Post(std::move(heard));
}

void Http2Session::Probe(std::function<void()> heard) {
  if (probes_.empty() || heard == nullptr) Ping();
  if (heard != nullptr) probes_.push_back(std::move(heard));
}

bool Http2Session::Receive(std::string_view bytes) {
  if (nghttp2_session_get_outbound_queue_size(frames_) > kHttp2QueuedFramesMax) {
    Flush();
    if (awaits_socket_) return false;
  }
  if (failed_) return true;
  const ssize_t result = nghttp2_session_mem_recv(
      frames_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  if (result < 0) {
    Fail(result == NGHTTP2_ERR_FLOODED ? NGHTTP2_ENHANCE_YOUR_CALM : NGHTTP2_PROTOCOL_ERROR,
         nghttp2_strerror(static_cast<int>(result)));
  }
  FlushSoon();
  return true;
}

size_t Http2Session::ReceiveTurn(std::string_view bytes) {
  // After a pause, the bytes that cancel a call may follow it. The call must not run before them.
  if (bytes.size() <= kHttp2SliceBytes ||
      parts_.loop->MonotonicMicros() - ticked_micros_ > kHttp2PausedMicros)
    return Receive(bytes) ? bytes.size() : 0;
  const uint64_t calls_end = calls_ever_ + kCallsPerTurn;
  size_t taken = 0;
  size_t slice_bytes = kHttp2SliceBytes;
  while (taken < bytes.size() && calls_ever_ < calls_end) {
    const std::string_view slice = bytes.substr(taken, slice_bytes);
    const uint64_t calls_before = calls_ever_;
    if (!Receive(slice)) break;
    taken += slice.size();
    // Large messages need few slices.
    slice_bytes = calls_ever_ == calls_before ? 4 * slice_bytes : kHttp2SliceBytes;
  }
  return taken;
}

void Http2Session::OnSent() {
  if (awaits_socket_) FlushSoon();
}

void Http2Session::SubmitData(int32_t stream) {
  const nghttp2_data_provider provider = {.source = {}, .read_callback = Callbacks::FillData};
  nghttp2_submit_data(frames_, NGHTTP2_FLAG_NONE, stream, &provider);
  FlushSoon();
}

void Http2Session::FlushSoon() {
  if (flush_posted_) return;
  if (!failed_ && nghttp2_session_want_write(frames_) == 0 &&
      nghttp2_session_want_read(frames_) != 0)
    return;
  flush_posted_ = true;
  parts_.loop->Post([self = shared_from_this()] {
    self->flush_posted_ = false;
    self->Flush();
  });
}

void Http2Session::Flush() {
  if (frames_ == nullptr) return;
  Socket* const socket = parts_.socket;
  while (socket->Unsent() < kHttp2UnsentBytesMax) {
    const uint8_t* bytes = nullptr;
    const ssize_t size = nghttp2_session_mem_send(frames_, &bytes);
    failed_ |= size < 0;
    if (size <= 0) break;
    socket->Send(Http2Text(bytes, static_cast<size_t>(size)));
  }
  awaits_socket_ = socket->Unsent() >= kHttp2UnsentBytesMax;
  if (failed_) parts_.connection->closed_by_server = true;
  if (failed_ ||
      (nghttp2_session_want_read(frames_) == 0 && nghttp2_session_want_write(frames_) == 0)) {
    socket->Finish();
  }
}

void Http2Session::Tick() {
  idle_pings_ = 0;
  resets_left_ = std::min(resets_left_ + kHttp2ResetsPerTick, kHttp2ResetBurst);
  ticked_micros_ = parts_.loop->MonotonicMicros();
  accounts_.requests.Tick();
  accounts_.responses.Tick();
  accounts_.nodes.Tick();
  accounts_.probes.Tick();
  if (calls_.empty()) return calls_.rehash(0);
  for (const auto& [stream, call] : calls_) call->Tick(ticked_micros_);
}

void Http2Session::Ping() {
  nghttp2_submit_ping(frames_, NGHTTP2_FLAG_NONE, nullptr);
  FlushSoon();
}

// In two steps, so that calls on their way here are still served (RFC 9113, section 6.8).
void Http2Session::GoAway() {
  if (phase_ != Phase::kOpen) return;
  phase_ = Phase::kGoAwayAnnounced;
  nghttp2_submit_shutdown_notice(frames_);
  Flush();  // nghttp2 would send the ping first
  Ping();
  parts_.loop->RunAt(parts_.loop->MonotonicMicros() + kGoAwayPatienceMicros,
                     [weak = weak_from_this()] {
                       if (const auto self = weak.lock()) self->SendFinalGoAway();
                     });
}

void Http2Session::SendFinalGoAway() {
  if (frames_ == nullptr || phase_ != Phase::kGoAwayAnnounced) return;
  phase_ = Phase::kGoAwaySent;
  SubmitGoAway(NGHTTP2_NO_ERROR, "");
}

void Http2Session::Fail(uint32_t code, std::string_view why) {
  if (!std::exchange(failed_, true)) SubmitGoAway(code, why);
}

void Http2Session::SubmitGoAway(uint32_t code, std::string_view why) {
  nghttp2_submit_goaway(frames_, NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(frames_), code,
                        reinterpret_cast<const uint8_t*>(why.data()), why.size());
  FlushSoon();
}

void Http2Session::OnClosed(rpc::ConnectionEnd end) {
  rpc::Connection& connection = *parts_.connection;
  const bool was_expected = may_close_ || failed_ || phase_ != Phase::kOpen;
  connection.end =
      end == rpc::ConnectionEnd::kBroken && was_expected ? rpc::ConnectionEnd::kOrderly : end;
  connection.end_micros = parts_.loop->MonotonicMicros();
  // A handler may keep the connection for longer than the session lives.
  connection.probe = [](const std::function<void()>&) {};
  probes_.clear();
  nghttp2_session_del(std::exchange(frames_, nullptr));
  found_ = {};
  for (const auto& [stream, call] : std::exchange(calls_, {}))
    call->Close(rpc::CallDriver::Delivery::kLost);
}

void Http2Session::AllowReset() { resets_left_ = std::min(resets_left_ + 1, kHttp2ResetBurst); }

void Http2Session::ExpireAt(int32_t stream, int64_t at_micros) {
  parts_.loop->RunAt(at_micros, [weak = weak_from_this(), stream] {
    const auto self = weak.lock();
    if (Http2Call* const call = self == nullptr ? nullptr : self->Find(stream)) call->Expire();
  });
}

Http2Call* Http2Session::Find(int32_t stream) const {
  if (found_.first == stream) return found_.second;
  const auto it = calls_.find(stream);
  if (it == calls_.end()) return nullptr;
  found_ = {stream, it->second.get()};
  return found_.second;
}

}  // namespace holdfast
