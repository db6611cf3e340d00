// Runs one call for a transport: checks, guard, parsing, handler, and the order of events.
//
//   Start ─▶ table, guard ─▶ (unary: read, parse, guard) ─▶ handler ─▶ Finish ─┐
//                 └──────── refusal, Abort, broken wire ───────────────────────┴─▶ OnClosed ─▶ done
//
// Every event only sets a flag and schedules a task on the loop. So no handler runs inside a
// transport's callback, and no transport runs under a handler's lock.
//
// Thread-safety: the methods of Call are thread-safe. The rest is loop-bound.
// Ownership: a member of the transport's call, which it keeps alive from Start until it is done.

#ifndef HOLDFAST_RPC_CALL_DRIVER_H_
#define HOLDFAST_RPC_CALL_DRIVER_H_

#include <google/protobuf/arena.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "rpc/call.h"
#include "rpc/method_table.h"
#include "rpc/response_headers.h"
#include "rpc/reused_message.h"

namespace holdfast::rpc {

// The transport's side of a call. After CallDriver::OnClosed, only the first four methods are
// used.
class Wire {
 public:
  enum class Input : uint8_t { kMessage, kPending, kEnd };

  virtual std::string_view Metadata(std::string_view name) const = 0;
  // After kMessage, the driver calls Release. After kPending, the wire calls OnReadable.
  virtual Input Read(Received* message) = 0;
  virtual void Release() = 0;
  // Between Read and Release of a unary call: its parsed request will take this much more memory
  // than its message, until the call is done. False: there is no room for it.
  virtual bool Hold(size_t extra_bytes) = 0;
  // As Call::HoldOutput.
  virtual bool HoldOutput(size_t /*bytes*/) { return true; }
  // The wire calls OnWritten when it can take the next message.
  virtual void Write(std::string encoded) = 0;
  // Sends the status after the pending message. `response`: of a unary call, or nullptr.
  // `status` lives as long as the driver.
  virtual void End(const grpc::Status& status, std::string* response) = 0;
  // Closes without waiting for the client, with this status if possible. May follow End.
  virtual void Break(const grpc::Status& status) = 0;

 protected:
  ~Wire() = default;
};

class CallDriver final : public Call {
 public:
  // Whether the status went out to the client.
  enum class Delivery : uint8_t { kSent, kLost };

  CallDriver(const MethodTable* table, Executor* loop, std::shared_ptr<Connection> connection,
             Wire* wire);
  ~CallDriver();

  // Any thread. `method` may be nullptr. Earlier events wait for this call.
  void Start(const Method* method, std::shared_ptr<void> owner);
  // REQUIRES: called in the loop's task that calls Start.
  void set_deadline_micros(int64_t at_micros) { deadline_micros_ = at_micros; }
  void OnReadable();
  void OnWritten();
  // The wire's last event.
  void OnClosed(Delivery delivery);
  // For the wire, when it sends the first message.
  ResponseHeaders HeadersToSend() const {
    const auto& headers_of = table_->options().headers_of;
    return headers_of == nullptr ? ResponseHeaders() : headers_of(*this, request_);
  }

  std::string_view Metadata(std::string_view name) const override { return wire_->Metadata(name); }
  void Finish(grpc::Status status) override;
  void Abort(grpc::Status status) override;
  void StartRead() override { Signal(kRead); }
  void StartWrite(std::string encoded) override;
  bool HoldOutput(size_t bytes) override { return closed_ || wire_->HoldOutput(bytes); }
  grpc::Status Admit(const Message& message, size_t size_bytes) override;

 private:
  // Only the task that owns kScheduled may run or release the call.
  enum Signals : uint32_t {
    kScheduled = 1,
    kStep = 2,
    kRead = 4,
    kWrite = 8,
    kFinish = 16,
    kAbort = 32
  };
  enum class Phase : uint8_t { kNew, kAwaitingRequest, kHandling, kFinished };

  void Signal(uint32_t signal);
  void Run();
  // True: the call is done.
  bool Step(uint32_t signals);
  void Begin();
  void ReadRequest();
  Message* NewRequest(size_t encoded_bytes);
  // True: the observer got a message.
  bool ReadForObserver();
  void Refuse(grpc::Status status);
  void SendStatus();
  void BreakWire();
  void Complete();

  const MethodTable* const table_;
  Wire* const wire_;

  std::atomic<uint32_t> signals_{kScheduled};
  std::atomic<bool> abort_claimed_{false};
  // Each is written before its signal, and read after it.
  grpc::Status status_;
  std::unique_ptr<grpc::Status> abort_status_;
  std::string write_;

  std::shared_ptr<void> owner_;
  Phase phase_ = Phase::kNew;
  size_t task_bytes_ = 0;  // read in the current task
  bool guarded_ = false;   // the guard expects OnEnd
  bool reading_ = false;
  bool writing_ = false;
  bool written_ = false;
  bool ended_ = false;  // the wire has a status
  bool closed_ = false;
  bool cancelled_ = false;
  bool cancel_reported_ = false;

  Message* request_ = nullptr;  // owned by one of the next two
  ReusedMessage small_request_;
  std::optional<google::protobuf::Arena> arena_;
  ReusedMessage response_;
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_CALL_DRIVER_H_
