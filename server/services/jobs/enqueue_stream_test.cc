#include "server/services/jobs/enqueue_stream.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "gtest/gtest.h"
#include "rpc/call.h"
#include "server/api/request_gate.h"
#include "server/services/jobs/call_registry.h"
#include "server/services/jobs/service.h"

namespace holdfast {
namespace {

// Its guard rejects each message with an error of the given size. Writes end when the test says so.
class RejectingStreamCall final : public rpc::Call {
 public:
  explicit RejectingStreamCall(size_t error_bytes) : error_bytes_(error_bytes) {
    EnqueueStreamCall::Start({.calls = &calls_, .gate = &gate_}, this);
  }
  ~RejectingStreamCall() {
    observer_->OnWriteDone(false);
    EXPECT_TRUE(finished_);
    observer_->OnDone();
  }

  // Returns how many messages the stream took.
  size_t Offer(size_t messages) {
    const rpc::Received empty = {.bytes = "", .size = 0};
    size_t taken = 0;
    for (; taken < messages && std::exchange(reading_, false); ++taken) observer_->OnRead(&empty);
    return taken;
  }
  void EndWrite() { observer_->OnWriteDone(true); }

 private:
  std::string_view Metadata(std::string_view) const override { return {}; }
  void Finish(grpc::Status) override { finished_ = true; }
  void Abort(grpc::Status) override {}
  void StartRead() override { reading_ = true; }
  void StartWrite(std::string) override {}
  grpc::Status Admit(const rpc::Message&, size_t) override {
    return {grpc::StatusCode::PERMISSION_DENIED, std::string(error_bytes_, 'x')};
  }

  const size_t error_bytes_;
  CallRegistry calls_;
  const RequestGate gate_{1000};
  bool reading_ = false;
  bool finished_ = false;
};

TEST(EnqueueStreamCall, LargeUnreadAcknowledgementsStopReadingAtTheWindow) {
  RejectingStreamCall call(100'000);
  EXPECT_EQ(call.Offer(200), EnqueueStreamCall::kMessagesMax);
  call.EndWrite();  // of the window
  call.EndWrite();
  // The first acknowledgement goes straight into a write.
  EXPECT_EQ(call.Offer(200), EnqueueStreamCall::kMessagesMax + 1);
}

TEST(EnqueueStreamCall, SmallUnreadAcknowledgementsDoNotStopReading) {
  RejectingStreamCall call(100);
  EXPECT_EQ(call.Offer(200), 200u);
}

}  // namespace
}  // namespace holdfast
