#include "server/api/message_fault.h"

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <string>

#include "base/prng.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {
namespace {

using google::protobuf::io::ArrayInputStream;

constexpr char kNotUtf8[] = "\x80\x81";

// "field: description" of the fault, read in small pieces as from a network.
std::string FaultOf(const google::protobuf::Message& type, const std::string& bytes) {
  ArrayInputStream stream(bytes.data(), static_cast<int>(bytes.size()), 3);
  const FieldError fault = FindFault(*type.GetDescriptor(), &stream);
  return fault.field + ": " + fault.description;
}
std::string FaultOf(const google::protobuf::Message& message) {
  return FaultOf(message, message.SerializeAsString());
}

TEST(MessageFault, NamesTheStringThatIsNotUtf8) {
  v1::EnqueueRequest enqueue;
  enqueue.set_queue("q");
  enqueue.add_jobs()->set_body(kNotUtf8);  // bytes may be anything
  enqueue.set_request_id(kNotUtf8);
  EXPECT_EQ(FaultOf(enqueue), "request_id: is not valid UTF-8");
  enqueue.add_jobs()->set_dedup_key(kNotUtf8);
  EXPECT_EQ(FaultOf(enqueue), "jobs[1].dedup_key: is not valid UTF-8");
  v1::ReserveRequest reserve;
  reserve.add_queues("a");
  reserve.add_queues("b");
  reserve.add_queues(kNotUtf8);
  EXPECT_EQ(FaultOf(reserve), "queues[2]: is not valid UTF-8");
  v1::WorkRequest work;
  work.add_settlements();
  work.add_settlements()->mutable_delete_jobs()->set_request_id(kNotUtf8);
  EXPECT_EQ(FaultOf(work), "settlements[1].delete_jobs.request_id: is not valid UTF-8");
}

TEST(MessageFault, NamesTheMapWhoseKeyIsNotUtf8) {
  v1::EnqueueRequest enqueue;
  (*enqueue.add_jobs()->mutable_attributes())[kNotUtf8] = "value";
  EXPECT_EQ(FaultOf(enqueue), "jobs[0].attributes: has a key that is not valid UTF-8");
}

TEST(MessageFault, NamesTheFieldThatIsCutOff) {
  v1::EnqueueRequest enqueue;
  enqueue.set_queue("q");
  enqueue.add_jobs()->mutable_delay()->set_seconds(5);
  std::string bytes = enqueue.SerializeAsString();
  bytes.pop_back();
  EXPECT_EQ(FaultOf(enqueue, bytes), "jobs[0].delay.seconds: is cut off or malformed");
  v1::DeleteJobsRequest ids;
  // A packed number that does not end.
  EXPECT_EQ(FaultOf(ids, "\x0a\x01\xff"), "job_ids: is cut off or malformed");
  EXPECT_EQ(FaultOf(ids, "\x0f"), "job_ids: is cut off or malformed");
  EXPECT_EQ(FaultOf(ids, "\xff\xff"), "request: is cut off or malformed");
  EXPECT_EQ(FaultOf(ids, "\x07"), "request: is cut off or malformed");
}

TEST(MessageFault, FindsTheSequenceOfAMessageThatCannotBeParsed) {
  v1::EnqueueStreamRequest request;
  request.set_sequence(uint64_t{1} << 40);
  request.set_request_id(kNotUtf8);
  std::string bytes = request.SerializeAsString();
  ArrayInputStream stream(bytes.data(), static_cast<int>(bytes.size()), 3);
  EXPECT_EQ(FindNumber(1, &stream), uint64_t{1} << 40);
  ArrayInputStream without("\x0a\x01q", 3);
  EXPECT_EQ(FindNumber(1, &without), 0u);
}

// Whatever the parser refuses has a fault, and what it accepts has none that could be named.
TEST(MessageFault, AgreesWithTheParser) {
  v1::EnqueueRequest request;
  request.set_queue("queue");
  for (int i = 0; i < 3; ++i) {
    v1::JobSpec* const job = request.add_jobs();
    job->set_body("body");
    job->set_dedup_key("key");
    job->mutable_delay()->set_seconds(1'000'000);
    (*job->mutable_attributes())["name"] = "value";
  }
  const std::string good = request.SerializeAsString();
  Prng random(3);
  int refused = 0;
  int whole = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes = good;
    for (uint64_t n = random.Between(1, 3); n > 0; --n) {
      bytes[random.Below(bytes.size())] = static_cast<char>(random.Below(256));
    }
    if (random.Chance(1, 4)) bytes.resize(random.Below(bytes.size()));
    if (v1::EnqueueRequest().ParseFromString(bytes)) continue;
    ++refused;
    const std::string fault = FaultOf(request, bytes);
    EXPECT_TRUE(fault.ends_with("UTF-8") || fault.ends_with("malformed")) << fault;
    if (fault.starts_with("request:")) ++whole;
  }
  EXPECT_GT(refused, 5000);
  EXPECT_LT(whole, refused / 4) << "most faults are in a field that can be named";
}

}  // namespace
}  // namespace holdfast
