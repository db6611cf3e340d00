#include "server/net/dial/client_session.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/escapes.h"
#include "server/net/blocks/block_cache.h"

namespace holdfast {
namespace {

// It reopens as data arrives, so one stalled stream never blocks another.
constexpr int32_t kDialedConnectionWindowBytes = 32 << 20;
constexpr size_t kFrameHeaderBytes = 9;
constexpr size_t kGoAwayTextBytesMax = 200;

std::string_view ViewOf(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

nghttp2_nv RequestField(std::string_view name, std::string_view value) {
  return {reinterpret_cast<uint8_t*>(const_cast<char*>(name.data())),
          reinterpret_cast<uint8_t*>(const_cast<char*>(value.data())), name.size(), value.size(),
          NGHTTP2_NV_FLAG_NONE};
}

grpc::Status Lost(const std::string& why) { return {grpc::StatusCode::UNAVAILABLE, why}; }

}  // namespace

struct ClientSession::Callbacks {
  static grpc::Status StatusOf(const Call& call) {
    uint32_t code = 0;
    if (!absl::SimpleAtoi(call.grpc_status, &code) || code > grpc::StatusCode::UNAUTHENTICATED) {
      return Lost("it ended the stream without a gRPC status");
    }
    std::string details;
    if (!absl::Base64Unescape(call.grpc_details, &details)) details.clear();
    return {static_cast<grpc::StatusCode>(code), PercentDecodedLeniently(call.grpc_message),
            details};
  }

  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name_bytes,
                      size_t name_size, const uint8_t* value_bytes, size_t value_size, uint8_t,
                      void* user) {
    Call* const call = static_cast<ClientSession*>(user)->Find(frame->hd.stream_id);
    if (call == nullptr) return 0;
    const std::string_view name = ViewOf(name_bytes, name_size);
    const std::string_view value = ViewOf(value_bytes, value_size);
    if (name == ":status") call->http_status = value;
    if (name == "grpc-status") call->grpc_status = value;
    if (name == "grpc-message") call->grpc_message = value;
    if (name == "grpc-status-details-bin") call->grpc_details = value;
    return 0;
  }

  static int OnData(nghttp2_session* frames, uint8_t, int32_t stream, const uint8_t* data,
                    size_t size, void* user) {
    nghttp2_session_consume_connection(frames, size);
    Call* const call = static_cast<ClientSession*>(user)->Find(stream);
    if (call == nullptr || call->end.has_value()) return 0;
    call->reader.Append(ViewOf(data, size));
    call->window_owed += size;
    return 0;
  }

  static int OnFrame(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    auto* const self = static_cast<ClientSession*>(user);
    if (frame->hd.type == NGHTTP2_GOAWAY && frame->goaway.error_code != NGHTTP2_NO_ERROR) {
      const std::string_view why = ViewOf(frame->goaway.opaque_data, frame->goaway.opaque_data_len);
      self->Fail(absl::StrCat(
          "it closed the connection with ", nghttp2_http2_strerror(frame->goaway.error_code), " '",
          absl::CHexEscape(std::string(why.substr(0, kGoAwayTextBytesMax))), "'"));
    }
    Call* const call = self->Find(frame->hd.stream_id);
    if (call == nullptr || (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)) {
      return 0;
    }
    if (call->http_status != "200") {
      self->End(call, Lost("it answered with HTTP status " + call->http_status));
    } else if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
      self->End(call, StatusOf(*call));
    }
    return 0;
  }

  // nghttp2 says goodbye only after a protocol error.
  static int OnFrameSent(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    if (frame->hd.type == NGHTTP2_GOAWAY) {
      static_cast<ClientSession*>(user)->Fail(absl::StrCat(
          "its answer is not valid HTTP/2 (", nghttp2_http2_strerror(frame->goaway.error_code),
          "); check that this is a node's gRPC port"));
    }
    return 0;
  }

  static int OnStreamClosed(nghttp2_session*, int32_t stream, uint32_t error, void* user) {
    auto* const self = static_cast<ClientSession*>(user);
    if (Call* const call = self->Find(stream)) {
      call->is_closed = true;
      self->End(call,
                Lost(absl::StrCat("the stream was reset (", nghttp2_http2_strerror(error), ")")));
    }
    return 0;
  }

  // Only gives the size of the next frame. SendData copies it.
  static ssize_t MeasureData(nghttp2_session*, int32_t stream, uint8_t*, size_t room,
                             uint32_t* flags, nghttp2_data_source*, void* user) {
    const Call* const call = static_cast<ClientSession*>(user)->Find(stream);
    if (call == nullptr || call->output_left == 0) return NGHTTP2_ERR_DEFERRED;
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    return static_cast<ssize_t>(std::min(room, call->output_left));
  }

  static int SendData(nghttp2_session*, nghttp2_frame* frame, const uint8_t* header, size_t size,
                      nghttp2_data_source*, void* user) {
    auto* const self = static_cast<ClientSession*>(user);
    Call& call = self->calls_.at(frame->hd.stream_id);
    self->out_->append(ViewOf(header, kFrameHeaderBytes));
    call.output_left -= size;
    while (size > 0) {
      if (call.piece.empty()) {
        const ByteRange& range = call.output.body[call.next_range++];
        call.piece = std::string_view(*range.owner).substr(range.begin, range.size);
      }
      const size_t count = std::min(size, call.piece.size());
      self->out_->append(call.piece.substr(0, count));
      call.piece.remove_prefix(count);
      size -= count;
    }
    if (call.output_left == 0) {
      call.output = {};
      self->written_.push_back(frame->hd.stream_id);
    }
    return NGHTTP2_ERR_PAUSE;  // so that TakeOutput can stop at its limit
  }

  static nghttp2_session* NewSession(ClientSession* self) {
    nghttp2_session_callbacks* callbacks = nullptr;
    CHECK_EQ(nghttp2_session_callbacks_new(&callbacks), 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, OnFrame);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, OnFrameSent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnStreamClosed);
    nghttp2_session_callbacks_set_send_data_callback(callbacks, SendData);
    nghttp2_option* options = nullptr;
    CHECK_EQ(nghttp2_option_new(&options), 0);
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_session* frames = nullptr;
    auto memory = BlockAllocator<nghttp2_mem>();
    CHECK_EQ(nghttp2_session_client_new3(&frames, callbacks, self, options, &memory), 0);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    return frames;
  }
};

ClientSession::ClientSession(Options options)
    : options_(std::move(options)), frames_(Callbacks::NewSession(this)) {
  const std::array<nghttp2_settings_entry, 2> settings = {
      {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
       {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes}}};
  nghttp2_submit_settings(frames_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(frames_, NGHTTP2_FLAG_NONE, 0,
                                        kDialedConnectionWindowBytes);
}

ClientSession::~ClientSession() { nghttp2_session_del(frames_); }

int32_t ClientSession::Open(std::string_view method) {
  if (has_failed_ || nghttp2_session_check_request_allowed(frames_) == 0) return 0;
  const std::array fields = {RequestField(":method", "POST"),
                             RequestField(":scheme", options_.scheme),
                             RequestField(":path", method),
                             RequestField(":authority", options_.authority),
                             RequestField("content-type", "application/grpc"),
                             RequestField("te", "trailers")};
  const nghttp2_data_provider data = {.source = {}, .read_callback = Callbacks::MeasureData};
  const int32_t stream =
      nghttp2_submit_request(frames_, nullptr, fields.data(), fields.size(), &data, nullptr);
  CHECK_GT(stream, 0);
  calls_.try_emplace(stream);
  return stream;
}

void ClientSession::Write(int32_t stream, OutFrame message) {
  Call& call = calls_.at(stream);
  CHECK_EQ(call.output_left, 0u);
  std::string prefix(1, '\0');  // not compressed
  PutBigEndian32(&prefix, static_cast<uint32_t>(message.size_bytes()));
  call.output = std::move(message);
  call.piece = call.output.head.insert(0, prefix);
  call.next_range = 0;
  call.output_left = call.output.size_bytes();
  nghttp2_session_resume_data(frames_, stream);
}

void ClientSession::Read(int32_t stream) { calls_.at(stream).is_reading = true; }

void ClientSession::Cancel(int32_t stream) {
  const bool is_closed = calls_.at(stream).is_closed;
  calls_.erase(stream);
  if (!is_closed) nghttp2_submit_rst_stream(frames_, NGHTTP2_FLAG_NONE, stream, NGHTTP2_CANCEL);
}

void ClientSession::Ping() { nghttp2_submit_ping(frames_, NGHTTP2_FLAG_NONE, nullptr); }

void ClientSession::Receive(std::string_view bytes) {
  if (has_failed_) return;
  const ssize_t result = nghttp2_session_mem_recv(
      frames_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  if (result < 0) Fail(nghttp2_strerror(static_cast<int>(result)));
}

void ClientSession::Fail(const std::string& why) {
  has_failed_ = true;
  for (auto& [stream, call] : calls_) End(&call, Lost(why));
}

ClientSession::Streams ClientSession::TakeOutput(size_t bytes_min, std::string* out) {
  out_ = out;
  while (!has_failed_ && out->size() < bytes_min) {
    const size_t before = out->size();
    const uint8_t* bytes = nullptr;
    const ssize_t size = nghttp2_session_mem_send(frames_, &bytes);
    if (size < 0) Fail(nghttp2_strerror(static_cast<int>(size)));
    if (size > 0) out->append(ViewOf(bytes, static_cast<size_t>(size)));
    if (out->size() == before) break;
  }
  return std::exchange(written_, {});
}

std::optional<ClientSession::Event> ClientSession::NextEvent() {
  has_new_end_ = false;
  for (auto& [stream, call] : calls_) {
    std::optional<Event> event = EventOf(stream, &call);
    if (!event.has_value()) continue;
    if (event->end.has_value()) Cancel(event->stream);
    return event;
  }
  return std::nullopt;
}

std::optional<ClientSession::Event> ClientSession::EventOf(int32_t stream, Call* call) {
  if (!call->is_reading && !call->end.has_value()) return std::nullopt;
  rpc::Received message;
  const MessageReader::Result result = call->reader.Peek(
      options_.message_bytes_max, [](size_t) { return false; }, &message);
  if (result == MessageReader::Result::kMessage && message.size <= options_.message_bytes_max) {
    if (!std::exchange(call->is_reading, false)) return std::nullopt;
    Event event = {.stream = stream, .message = std::string(message.bytes), .end = std::nullopt};
    call->reader.Pop();
    return event;
  }
  if (result != MessageReader::Result::kIncomplete) {
    call->end = Lost("it sent a message that is compressed or too large");
  }
  if (call->end.has_value()) return Event{.stream = stream, .message = "", .end = call->end};
  nghttp2_session_consume_stream(frames_, stream, std::exchange(call->window_owed, 0));
  return std::nullopt;
}

ClientSession::Call* ClientSession::Find(int32_t stream) {
  const auto it = calls_.find(stream);
  return it == calls_.end() ? nullptr : &it->second;
}

void ClientSession::End(Call* call, grpc::Status status) {
  if (call->end.has_value()) return;
  call->end = std::move(status);
  has_new_end_ = true;
}

}  // namespace holdfast
