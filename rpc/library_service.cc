#include "rpc/library_service.h"

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_replace.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "rpc/call_driver.h"

namespace holdfast::rpc {
namespace {

// gRPC's callbacks only post to the loop. OnDone posts last, and the driver keeps this object alive
// until that task has run.
class LibraryWire final : public grpc::ServerGenericBidiReactor, public Wire {
 public:
  LibraryWire(const MethodTable* table, Executor* loop, std::shared_ptr<Connection> connection,
              grpc::GenericCallbackServerContext* context, std::shared_ptr<void> usage)
      : usage_(std::move(usage)),
        context_(context),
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
    if (input_ == Input::kMessage) {
      *message = {{reinterpret_cast<const char*>(flat_.begin()), flat_.size()}, flat_.size()};
    }
    return input_;
  }

  void Release() override {
    flat_ = grpc::Slice();
    input_ = Input::kPending;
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

  const grpc::ByteBuffer* Buffer(const std::string& encoded) {
    const grpc::Slice slice(encoded);
    write_ = grpc::ByteBuffer(&slice, 1);
    writing_ = true;
    return &write_;
  }

  void OnReadDone(bool ok) override {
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
  std::vector<std::pair<std::string, std::string>> metadata_;
  absl::Mutex mutex_;
  grpc::GenericCallbackServerContext* context_ ABSL_GUARDED_BY(mutex_);

  grpc::ByteBuffer read_;
  grpc::Slice flat_;
  grpc::ByteBuffer write_;
  Input input_ = Input::kPending;
  bool reading_ = false;
  bool writing_ = false;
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
