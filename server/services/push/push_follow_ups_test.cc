#include "server/services/push/push_follow_ups.h"

#include <cstddef>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

class PushFollowUpsTest : public ::testing::Test {
 protected:
  PushFollowUpsTest() {
    job_.id = JobId(42);
    job_.priority = 7;
    settings_.error_queue = "errors";
    settings_.subscribers = {{.name = "a", .url = "http://me:secret@127.0.0.1/x@y?key=secret"},
                             {.name = "b", .url = "http://127.0.0.1/b"},
                             {.name = "c", .url = "http://127.0.0.1/c"}};
    statuses_.subscribers = {
        {.name = "a", .state = SubscriberState::kFailed, .status_code = 503, .message = "\"no\""},
        {.name = "b", .state = SubscriberState::kDone},
        {.name = "c", .state = SubscriberState::kFailed}};
  }

  static std::string Encoded(const PayloadView& payload) {
    std::string bytes;
    AppendPayload(&bytes, payload);
    return bytes;
  }
  static PayloadView PayloadIn(const std::string& job) {
    return *DecodePayload(DecodeAddressedJob(job)->payload);
  }
  std::vector<std::string> Reports(const PayloadView& payload, size_t bytes_max = 1 << 20,
                                   ReportedPaths paths = ReportedPaths::kWithoutKeys) const {
    return EncodeErrorReports({job_, Encoded(payload), "q"}, settings_, statuses_, bytes_max,
                              paths);
  }

  Job job_;
  PushSettings settings_;
  PushStatuses statuses_;
};

TEST_F(PushFollowUpsTest, CopyKeepsAllButTheKeyAndStopsAtTheLimitOfHops) {
  std::string payload =
      Encoded({.attributes = {{"k", "v"}}, .dedup_key = "key", .body = "x", .group = "g"});
  std::string path;
  for (size_t hops = 1; hops <= kPushHopsMax; ++hops) {
    const std::string queue = std::to_string(hops);
    const std::string bytes = *EncodePushCopy({job_, payload, queue}, "next");
    const AddressedJob copy = *DecodeAddressedJob(bytes);
    EXPECT_EQ(copy.spec.priority, 7u);
    EXPECT_EQ(copy.spec.group, "g");
    path += (path.empty() ? "" : ",") + queue;
    payload = copy.payload;
    EXPECT_EQ(payload, Encoded({.attributes = {{"k", "v"}, {"push-path", path}},
                                .dedup_key = {},
                                .body = "x",
                                .group = "g"}));
  }
  EXPECT_FALSE(EncodePushCopy({job_, payload, "q"}, "next").ok());
  EXPECT_TRUE(Reports(*DecodePayload(payload)).empty());
}

TEST_F(PushFollowUpsTest, CopyHasTheRestOfOnlyTheJobsOwnTtl) {
  const auto ttl_at = [this](unsigned micros) {
    const std::string copy =
        *EncodePushCopy({job_, Encoded({}), "q", LogTime::FromMicros(micros)}, "next");
    return DecodeAddressedJob(copy)->spec.ttl.micros();
  };
  job_.expires = LogTime::FromMicros(100);
  EXPECT_EQ(ttl_at(30), 0);
  job_.has_own_ttl = true;
  EXPECT_EQ(ttl_at(30), 70);
  EXPECT_EQ(ttl_at(100), 1);
  job_.expires = LogTime::Never();  // as after the kick of an expired job
  EXPECT_EQ(ttl_at(30), 0);
}

TEST_F(PushFollowUpsTest, NoJobGoesToAQueueOnItsPath) {
  const PayloadView view = {
      .attributes = {{"push-path", "ab,errors"}}, .dedup_key = {}, .body = {}};
  const std::string payload = Encoded(view);
  const PushSource source = {job_, payload, "q"};
  EXPECT_TRUE(EncodePushCopy(source, "a").ok());
  EXPECT_FALSE(EncodePushCopy(source, "ab").ok());
  EXPECT_TRUE(Reports(view).empty());
  EXPECT_TRUE(MaySkipPushCopy(source, settings_, "ab"));
  EXPECT_FALSE(MaySkipPushCopy(source, settings_, "a"));
  EXPECT_FALSE(MaySkipPushCopy({job_, payload, "errors"}, settings_, "ab"));
  settings_.mode = PushMode::kUnicast;
  EXPECT_FALSE(MaySkipPushCopy(source, settings_, "ab"));
}

TEST_F(PushFollowUpsTest, JobWithAllItsAttributesUsedGetsNoCopy) {
  PayloadView payload;
  payload.attributes.assign(kAttributesMax, {"k", "v"});
  EXPECT_FALSE(EncodePushCopy({job_, Encoded(payload), "q"}, "next").ok());
}

TEST_F(PushFollowUpsTest, MulticastReportsEachFailureAndUnicastAllInOne) {
  const PayloadView payload = {
      .attributes = {{"push-header.X-A", "1"}, {"k", "v"}}, .dedup_key = {}, .body = "a\n\\\xff"};
  const std::vector<std::string> each = Reports(payload);
  ASSERT_EQ(each.size(), 2u);
  EXPECT_EQ(DecodeAddressedJob(each[0])->queue, "errors");
  EXPECT_EQ(PayloadIn(each[0]).body,
            R"({"source_msg_id":"1000000000000000042","subscribers":[{"name":"a",)"
            R"("url":"http://127.0.0.1/x@y","code":503,"msg":"\"no\""}],"headers":{"X-A":"1"},)"
            "\"body\":\"a\\u000a\\\\\xef\xbf\xbd\"}");
  settings_.mode = PushMode::kUnicast;
  const std::vector<std::string> one = Reports(payload);
  ASSERT_EQ(one.size(), 1u);
  EXPECT_NE(PayloadIn(one[0]).body.find(R"(},{"name":"c")"), std::string::npos);
}

TEST_F(PushFollowUpsTest, ReportOmitsAPathThatHasAKey) {
  const std::string url = "https://chat.test/services/T01/x7Kq92LmPz";
  settings_.subscribers[0].url = url + "?wait=true";
  statuses_.subscribers[0].name = url;
  const std::vector<std::string> reports = Reports({});
  const std::string label = SubscriberLabel(url);
  EXPECT_NE(PayloadIn(reports[0]).body.find(R"({"name":")" + label + R"(","url":")" + label + '"'),
            std::string::npos);
}

TEST_F(PushFollowUpsTest, ReportOfASecuredNodeHasNoPath) {
  statuses_.subscribers[0].name = settings_.subscribers[0].url = "https://chat.test/plainword";
  const std::vector<std::string> reports = Reports({}, 1 << 20, ReportedPaths::kNone);
  EXPECT_EQ(PayloadIn(reports[0]).body.find("plainword"), std::string::npos);
}

TEST_F(PushFollowUpsTest, ReportFitsTheLimitWhateverTheBody) {
  const std::string body(5000, '\1');
  for (size_t bytes_max = 150; bytes_max < 500; ++bytes_max) {
    const std::vector<std::string> reports = Reports(
        {.attributes = {{"push-header.X", body}}, .dedup_key = {}, .body = body}, bytes_max);
    ASSERT_EQ(reports.size(), 2u);
    EXPECT_LE(DecodeAddressedJob(reports[0])->payload.size(), bytes_max);
    EXPECT_TRUE(PayloadIn(reports[0]).body.ends_with(R"(","truncated":true})"));
  }
}

}  // namespace
}  // namespace holdfast
