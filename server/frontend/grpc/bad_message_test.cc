// Messages that cannot be parsed or are too large: refused with the field, on every method.

#include <google/protobuf/descriptor.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/frontend/grpc/grpc_server_fixture.h"

namespace holdfast {
namespace {

constexpr char kNotUtf8[] = "\x80\x81";

class BadMessageTest : public GrpcServerFixture {
 protected:
  grpc::Status Call(const google::protobuf::MethodDescriptor& method, const std::string& request) {
    grpc::GenericStub stub(channel_);
    grpc::ClientContext context;
    grpc::CompletionQueue queue;
    const grpc::Slice slice(request);
    const grpc::ByteBuffer bytes(&slice, 1);
    const auto call = stub.PrepareUnaryCall(
        &context, absl::StrCat("/", method.service()->full_name(), "/", method.name()), bytes,
        &queue);
    call->StartCall();
    grpc::ByteBuffer answer;
    grpc::Status status;
    call->Finish(&answer, &status, &queue);
    void* tag = nullptr;
    bool ok = false;
    EXPECT_TRUE(queue.Next(&tag, &ok));
    return status;
  }
};

TEST_F(BadMessageTest, EveryMethodSaysThatItCannotParseARequest) {
  int methods = 0;
  for (const char* const name : {"holdfast.v1.Holdfast", "holdfast.v1.Admin"}) {
    const google::protobuf::ServiceDescriptor* const service =
        google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(name);
    ASSERT_NE(service, nullptr);
    for (int i = 0; i < service->method_count(); ++i) {
      const google::protobuf::MethodDescriptor& method = *service->method(i);
      if (method.client_streaming()) continue;
      SCOPED_TRACE(method.full_name());
      const grpc::Status status = Call(method, "\x07");  // there is no field 0, nor a wire type 7
      EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
      EXPECT_EQ(status.error_message(), "request: is cut off or malformed.");
      EXPECT_EQ(ReasonOf(status), "INVALID_FIELD");
      ++methods;
    }
  }
  EXPECT_EQ(methods, 38);
}

TEST_F(BadMessageTest, ACallNamesTheStringThatIsNotUtf8) {
  v1::EnqueueRequest request;
  request.set_queue("q");
  request.add_jobs()->set_body("b");
  request.set_request_id(kNotUtf8);
  v1::EnqueueResponse response;
  grpc::ClientContext context;
  const grpc::Status status = stub_->Enqueue(&context, request, &response);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(status.error_message(), "request_id: is not valid UTF-8.");
  const auto bad = DetailOf<google::rpc::BadRequest>(ErrorOf(status));
  ASSERT_EQ(bad.field_violations_size(), 1);
  EXPECT_EQ(bad.field_violations(0).field(), "request_id");
}

v1::EnqueueStreamRequest Jobs(uint64_t sequence, size_t jobs = 1) {
  v1::EnqueueStreamRequest request;
  request.set_sequence(sequence);
  request.set_queue("q");
  for (size_t i = 0; i < jobs; ++i) request.add_jobs()->set_body(std::string(900, 'b'));
  return request;
}

constexpr size_t kTooManyJobs = 120;  // with 900 bytes each

TEST_F(BadMessageTest, ACallNamesTheLimitOfAMessageThatIsTooLarge) {
  v1::EnqueueRequest request;
  request.set_queue("q");
  *request.mutable_jobs() = Jobs(1, kTooManyJobs).jobs();
  v1::EnqueueResponse response;
  grpc::ClientContext context;
  const grpc::Status status = stub_->Enqueue(&context, request, &response);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(status.error_message(),
            absl::StrCat("request: has ", request.ByteSizeLong(),
                         " bytes, more than 100000 (NodeInfo.message_bytes_max)."));
  EXPECT_EQ(ReasonOf(status), "INVALID_FIELD");
  EXPECT_EQ(DetailOf<google::rpc::RetryInfo>(ErrorOf(status)).ByteSizeLong(), 0u);
}

// It ended the stream: with OK, and what came later was neither done nor acknowledged.
TEST_F(BadMessageTest, AnEnqueueStreamRefusesTheBadMessageAlone) {
  grpc::ClientContext context;
  const auto stream = stub_->EnqueueStream(&context);
  EXPECT_TRUE(stream->Write(Jobs(1)));
  v1::EnqueueStreamRequest bad = Jobs(2);
  bad.mutable_jobs(0)->set_dedup_key(kNotUtf8);
  EXPECT_TRUE(stream->Write(bad));
  EXPECT_TRUE(stream->Write(Jobs(3, kTooManyJobs)));
  EXPECT_TRUE(stream->Write(Jobs(4)));
  stream->WritesDone();
  std::vector<std::string> told;
  v1::EnqueueStreamResponse response;
  while (stream->Read(&response)) {
    for (const auto& acknowledgement : response.acknowledgements()) {
      const google::rpc::Status& error = acknowledgement.error();
      told.push_back(absl::StrCat(acknowledgement.sequence(), " ", ReasonOf(error), " ",
                                  error.message().substr(0, error.message().find(", "))));
    }
  }
  EXPECT_TRUE(stream->Finish().ok());
  EXPECT_EQ(told, std::vector<std::string>(
                      {"1  ", "2 INVALID_FIELD jobs[0].dedup_key: is not valid UTF-8.",
                       absl::StrCat("3 INVALID_FIELD request: has ",
                                    Jobs(3, kTooManyJobs).ByteSizeLong(), " bytes"),
                       "4  "}));
  EXPECT_EQ(engine_.WaitForCommands(2).size(), 2u);
}

class BadWorkRequestTest : public BadMessageTest {
 protected:
  void Subscribe() {
    v1::WorkRequest request;
    request.mutable_subscribe()->add_queues("q");
    EXPECT_TRUE(stream_->Write(request));
    v1::WorkResponse response;
    EXPECT_TRUE(stream_->Read(&response));
    EXPECT_TRUE(response.has_window());
  }

  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReaderWriter<v1::WorkRequest, v1::WorkResponse>> stream_ =
      stub_->Work(&context_);
};

TEST_F(BadWorkRequestTest, ASettlementIsRefusedAloneByItsSequence) {
  Subscribe();
  v1::WorkRequest request;
  for (uint64_t sequence = 10; sequence <= 12; ++sequence) {
    auto* const settlement = request.add_settlements();
    settlement->set_sequence(sequence);
    auto* const lease = settlement->mutable_delete_jobs()->add_leases();
    lease->set_job_id(sequence);
    lease->set_token(1);
  }
  request.mutable_settlements(1)->mutable_delete_jobs()->set_request_id(kNotUtf8);
  EXPECT_TRUE(stream_->Write(request));
  std::vector<v1::SettlementResult> results;
  v1::WorkResponse response;
  while (results.size() < 3 && stream_->Read(&response)) {
    results.insert(results.end(), response.results().begin(), response.results().end());
  }
  ASSERT_EQ(results.size(), 3u);
  for (const v1::SettlementResult& result : results) {
    if (result.sequence() == 11) {
      EXPECT_EQ(result.error().message(), "request_id: is not valid UTF-8.");
      EXPECT_EQ(ReasonOf(result.error()), "INVALID_FIELD");
    } else {
      EXPECT_FALSE(result.has_error());
      EXPECT_EQ(result.results_size(), 1);
    }
  }
  stream_->WritesDone();
  EXPECT_FALSE(stream_->Read(&response));
  EXPECT_TRUE(stream_->Finish().ok());
}

TEST_F(BadWorkRequestTest, ASubscriptionEndsTheStream) {
  v1::WorkRequest request;
  request.mutable_subscribe()->add_queues(kNotUtf8);
  stream_->Write(request);
  const grpc::Status status = stream_->Finish();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(status.error_message(), "subscribe.queues[0]: is not valid UTF-8.");
  EXPECT_EQ(ReasonOf(status), "INVALID_FIELD");
}

TEST_F(BadWorkRequestTest, AMessageThatIsTooLargeEndsTheStream) {
  Subscribe();
  v1::WorkRequest request;
  request.add_settlements()->mutable_delete_jobs()->set_request_id(
      std::string(kMessageBytesMax, 'x'));
  stream_->Write(request);
  const grpc::Status status = stream_->Finish();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(ReasonOf(status), "INVALID_FIELD");
}

}  // namespace
}  // namespace holdfast
