#include "rpc/library_service.h"

#include <grpc/byte_buffer.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_replace.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "rpc/call_driver.h"
#include "rpc/inflate.h"
#include "rpc/request_budget.h"

namespace holdfast::rpc {
namespace {

// Only the C API has this flag. gRPC asserts that a ByteBuffer is just a pointer to the C buffer.
bool IsCompressedBuffer(const grpc::ByteBuffer& buffer) {
  static_assert(std::is_standard_layout_v<grpc::ByteBuffer> && sizeof(buffer) == sizeof(void*));
  const grpc_byte_buffer* const raw = *reinterpret_cast<grpc_byte_buffer* const*>(&buffer);
  return raw != nullptr && raw->data.raw.compression != GRPC_COMPRESS_NONE;
}

// gRPC's callbacks only post to the loop. OnDone posts last, and the driver keeps this object alive
// until that task has run.
class LibraryWire final : public grpc::ServerGenericBidiReactor, public Wire {
 public:
  LibraryWire(const MethodTable* table, Executor* loop, std::shared_ptr<Connection> connection,
              grpc::GenericCallbackServerContext* context, std::shared_ptr<void> usage)
      : usage_(std::move(usage)),
        table_(table),
        context_(context),
        share_(table->budget()),
        driver_(table, loop, std::move(connection), this) {
    for (const auto& [name, value] : context->client_metadata()) {
      metadata_.emplace_back(std::string(name.data(), name.size()),
                             std::string(value.data(), value.size()));
    }
  }

  CallDriver& driver() { return driver_; }

 private:
  std::string_view Metadata(std::string_view name) const override {
    for (const auto& [key, value] : metadata_) {
      if (key == name) return value;
    }
    return {};
  }

  Input Read(Received* message) override {
    if (input_ == Input::kPending && !std::exchange(reading_, true)) StartRead(&read_);
    if (input_ != Input::kMessage) return input_;
    *message = {{reinterpret_cast<const char*>(flat_.begin()), flat_.size()}, flat_.size()};
    if (is_compressed_ && !Inflate(message)) {
      // `reading_` stays set, so nothing more is read before the abort.
      DropMessage();
      return Input::kPending;
    }
    message_bytes_ = message->bytes.size();
    return Input::kMessage;
  }

  // False: the call is aborted. The driver releases a message in the task that read it, so the
  // budget only has to have room now.
  bool Inflate(Received* message) {
    const auto has_room = [this](size_t bytes) {
      return RequestBudget::Share(table_->budget()).Add(bytes);
    };
    const Inflation result = InflateMessage(
        message->bytes, table_->MessageBytesMax(driver_.method()), has_room, &inflated_, message);
    if (result == Inflation::kDamaged) {
      driver_.Abort({grpc::StatusCode::INTERNAL, "A message cannot be decompressed."});
    } else if (result == Inflation::kNoRoom) {
      // Earlier messages of a stream may have been executed, so its status has no reason.
      driver_.Abort(driver_.method().is_stream()
                        ? grpc::Status(grpc::StatusCode::UNAVAILABLE,
                                       "The node ended the call because its buffers are full.")
                        : table_->options().overloaded);
    }
    return result == Inflation::kDone;
  }

  bool Hold(size_t extra_bytes) override { return share_.Add(message_bytes_ + extra_bytes); }

  void DropMessage() {
    flat_ = grpc::Slice();
    std::string().swap(inflated_);
    input_ = Input::kPending;
  }

  void Release() override {
    DropMessage();
    reading_ = false;
  }

  void Write(std::string encoded) override { StartWrite(Buffer(encoded)); }

  void End(const grpc::Status& status, std::string* response) override {
    finished_ = true;
    if (response == nullptr) return Finish(status);
    StartWriteAndFinish(Buffer(*response), grpc::WriteOptions(), status);
  }

  void Break(const grpc::Status& status) override {
    if (finished_ || writing_) {
      absl::MutexLock lock(&mutex_);
      if (context_ != nullptr) context_->TryCancel();
    }
    if (!finished_) End(status, nullptr);
  }

  void AddHeaders() {
    const ResponseHeaders headers = driver_.HeadersToSend();
    if (headers.empty()) return;
    absl::MutexLock lock(&mutex_);
    if (context_ == nullptr) return;
    for (const auto& [name, value] : headers)
      context_->AddInitialMetadata(std::string(name), value);
  }

  const grpc::ByteBuffer* Buffer(const std::string& encoded) {
    if (!std::exchange(has_written_, true)) AddHeaders();
    const grpc::Slice slice(encoded);
    write_ = grpc::ByteBuffer(&slice, 1);
    writing_ = true;
    return &write_;
  }

  void OnReadDone(bool ok) override {
    is_compressed_ = ok && IsCompressedBuffer(read_);
    ok = ok && (read_.TrySingleSlice(&flat_).ok() || read_.DumpToSingleSlice(&flat_).ok());
    read_.Clear();
    driver_.loop()->Post([this, ok] {
      input_ = ok ? Input::kMessage : Input::kEnd;
      driver_.OnReadable();
    });
  }

  void OnWriteDone(bool ok) override {
    if (!ok) return OnCancel();
    driver_.loop()->Post([this] {
      writing_ = false;
      write_.Clear();
      driver_.OnWritten();
    });
  }

  void OnCancel() override {
    driver_.loop()->Post([this] {
      delivery_ = CallDriver::Delivery::kLost;
      driver_.Abort(grpc::Status::CANCELLED);
    });
  }

  void OnDone() override {
    {
      absl::MutexLock lock(&mutex_);
      context_ = nullptr;
    }
    driver_.loop()->Post([this] { driver_.OnClosed(delivery_); });
  }

  const std::shared_ptr<void> usage_;
  const MethodTable* const table_;
  std::vector<std::pair<std::string, std::string>> metadata_;
  absl::Mutex mutex_;
  grpc::GenericCallbackServerContext* context_ ABSL_GUARDED_BY(mutex_);

  grpc::ByteBuffer read_;
  grpc::Slice flat_;
  bool is_compressed_ = false;
  std::string inflated_;
  size_t message_bytes_ = 0;
  RequestBudget::Share share_;
  grpc::ByteBuffer write_;
  Input input_ = Input::kPending;
  bool reading_ = false;
  bool writing_ = false;
  bool has_written_ = false;
  bool finished_ = false;
  CallDriver::Delivery delivery_ = CallDriver::Delivery::kSent;
  CallDriver driver_;
};

}  // namespace

grpc::ServerGenericBidiReactor* LibraryService::CreateReactor(
    grpc::GenericCallbackServerContext* context) {
  auto connection = std::make_shared<Connection>(connection_);
  // gRPC writes the address as a URI.
  connection->peer = absl::StrReplaceAll(
      context->peer(), {{"ipv4:", ""}, {"ipv6:", ""}, {"%5B", "["}, {"%5D", "]"}});
  Executor* const loop = loops_[next_loop_++ % loops_.size()];
  const auto wire =
      std::make_shared<LibraryWire>(table_, loop, std::move(connection), context, usage_.Token());
  wire->driver().Start(table_->Find(context->method()), wire);
  return wire.get();
}

}  // namespace holdfast::rpc
