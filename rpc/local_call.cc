#include "rpc/local_call.h"

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "rpc/call_driver.h"
#include "rpc/request_budget.h"

namespace holdfast::rpc {
namespace {

struct LocalWire final : Wire {
  LocalWire(const MethodTable* table, Executor* loop, LocalRequest local)
      : request(std::move(local)),
        share(table->budget()),
        driver(table, loop, request.connection, this) {}

  std::string_view Metadata(std::string_view name) const override {
    return name == "authorization" ? request.authorization : std::string_view();
  }
  Input Read(Received* message) override {
    if (request.encode == nullptr) return Input::kPending;  // the abort is on its way
    if (const grpc::Status status = std::exchange(request.encode, nullptr)(&encoded);
        !status.ok()) {
      driver.Abort(status);
      return Input::kPending;
    }
    *message = {encoded, encoded.size()};
    return Input::kMessage;
  }
  void Release() override { std::string().swap(encoded); }
  bool Hold(size_t extra_bytes) override { return share.Add(extra_bytes); }
  void Write(std::string) override {}
  void End(const grpc::Status& status, std::string* response) override {
    request.done(status, response == nullptr ? std::string() : std::move(*response));
    driver.OnClosed(CallDriver::Delivery::kSent);
  }
  void Break(const grpc::Status& status) override { End(status, nullptr); }

  LocalRequest request;
  std::string encoded;
  RequestBudget::Share share;
  CallDriver driver;
};

}  // namespace

std::weak_ptr<Call> StartLocalCall(const MethodTable* table, Executor* loop, LocalRequest request) {
  const auto wire = std::make_shared<LocalWire>(table, loop, std::move(request));
  wire->driver.Start(wire->request.method, wire);
  return std::shared_ptr<Call>(wire, &wire->driver);
}

}  // namespace holdfast::rpc
