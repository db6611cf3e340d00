#include "server/frontend/json/json_request.h"

#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "gtest/gtest.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "server/frontend/json/json_scalars.h"
#include "server/frontend/json/json_tokens.h"

namespace holdfast {
namespace {

using std::string_literals::operator""s;

// The message in protobuf's text format, or "FIELD: CAUSE".
template <class Request>
std::string ReadAs(const std::string& json) {
  std::string encoded;
  if (const Violation violation = EncodeJsonRequest(*Request::descriptor(), json, &encoded)) {
    std::string error = violation->field + ": " + violation->description;
    EXPECT_TRUE(IsUtf8(error)) << error;
    EXPECT_LE(error.size(), 300u) << error;
    return error;
  }
  Request request;
  EXPECT_TRUE(request.ParseFromString(encoded));
  return request.ShortDebugString();
}

constexpr auto kAsJob = &ReadAs<v1::JobSpec>;
constexpr auto kAsEnqueue = &ReadAs<v1::EnqueueRequest>;
constexpr auto kAsPurge = &ReadAs<v1::PurgeQueueRequest>;
constexpr auto kAsPeek = &ReadAs<v1::PeekRequest>;
constexpr auto kAsUpdate = &ReadAs<v1::UpdateQueueRequest>;
constexpr auto kAsWorker = &ReadAs<v1::WorkerIdentity>;

struct JsonCase {
  std::string (*read)(const std::string&);
  std::string json;
  std::string expected;
};

TEST(JsonRequest, EverySpellingGivesItsValue) {
  const JsonCase cases[] = {
      {kAsJob, R"({"dedupKey": "a\u00e9\n", "priority": "0"})",
       R"(priority: 0 dedup_key: "a\303\251\n")"},
      {kAsJob, R"({"body": null, "text": null, "attributes": null, "delay": null})", ""},
      {kAsJob, R"({"body": "+/8="})", R"(body: "\373\377")"},
      {kAsJob, R"({"body": "-_8"})", R"(body: "\373\377")"},
      {kAsJob, R"({"body": "YW5u\r\nYQ==\n"})", R"(body: "anna")"},
      {kAsJob, R"({"body": null, "text": "anna"})", R"(body: "anna")"},
      {kAsJob, R"({"buried": "true"})", "buried: true"},
      {kAsJob, R"({"attributes": {"": ""}})", R"(attributes { key: "" value: "" })"},
      {kAsJob, R"({"delay": "5m"})", "delay { seconds: 300 }"},
      {kAsJob, R"({"delay": "1d1h"})", "delay { seconds: 90000 }"},
      {kAsPurge, R"({"states": "JOB_STATE_BURIED"})", "states: JOB_STATE_BURIED"},
      {kAsJob, R"({"delay": "90"})", "delay { seconds: 90 }"},
      {kAsJob, R"({"delay": "250ms"})", "delay { nanos: 250000000 }"},
      {kAsJob, R"({"delay": "-1.000000001s"})", "delay { seconds: -1 nanos: -1 }"},
      {kAsPeek, R"({"job_id": 18446744073709551615})", "job_id: 18446744073709551615"},
      {kAsPeek, R"({"job_id": 9007199254740993.0})", "job_id: 9007199254740993"},
      {kAsPeek, R"({"job_id": "1.50e2", "next": null})", "job_id: 150"},
      {kAsPeek, R"({"job_id": "+007"})", "job_id: 7"},
      {kAsPeek, R"({"job_id": -0})", "job_id: 0"},
      {kAsPurge, R"({"states": ["JOB_STATE_READY", "DELAYED", "reserved", 4, "4"]})",
       "states: JOB_STATE_READY states: JOB_STATE_DELAYED states: JOB_STATE_RESERVED "
       "states: JOB_STATE_BURIED states: JOB_STATE_BURIED"},
      {&ReadAs<v1::KickRequest>, R"({"from": "DELAYED"})", "from: KICK_FROM_DELAYED"},
      {kAsUpdate, R"({"update_mask": "maxJobs, max_bytes"})",
       R"(update_mask { paths: "max_jobs" paths: "max_bytes" })"},
      {kAsWorker, R"({"start_time": "1970-01-01T01:00:01.5+01:00"})",
       "start_time { seconds: 1 nanos: 500000000 }"},
      {&ReadAs<schedule::v1::PutScheduleRequest>, R"({"job": {"json": [1]}})",
       R"(job { body: "[1]" })"},
  };
  for (const JsonCase& each : cases) EXPECT_EQ(each.read(each.json), each.expected) << each.json;
}

// Protobuf's reader took most of these. "states": [[]] purged a whole queue.
TEST(JsonRequest, ErrorsNameTheFieldAndTheCause) {
  const JsonCase cases[] = {
      {kAsPurge, R"({"states": [[]]})", "states: must not contain nested lists"},
      {kAsPurge, R"({"states": [null]})", "states: must not contain null"},
      {kAsPurge, R"({"states": {}})", "states: must be one of"},
      {kAsPurge, R"({"states": [4, ""]})", "states[1]: must be one of JOB_STATE_READY, "},
      {kAsPurge, R"({"states": [4294967300]})", "states[0]: must be one of"},
      {kAsPurge, R"({"states": [4], "states": []})", "states: is given twice"},
      {kAsPurge, R"({"requestId": null, "request_id": "a"})", "request_id: is given twice"},
      {kAsPurge, R"({"queue": ["a", "b"]})", "queue: must be a string, not a list"},
      {kAsPurge, R"({"queue": 7})", "queue: must be a string, not the number 7"},
      {kAsPurge, R"({"text": "a"})", "request: has no field 'text'"},
      {kAsPurge, R"({"": {}})", "request: has no field ''"},
      {kAsEnqueue, R"({"jobs": [{}, {"bdy": 1}]})", "jobs[1]: has no field 'bdy'"},
      {kAsEnqueue, R"({"jobs": ["a"]})", "jobs[0]: must be an object, not 'a'"},
      {kAsJob, R"({"attributes": {"a": null}})", "attributes['a']: must be a string, not null"},
      {kAsJob, R"({"attributes": {"a": "", "\u0061": ""}})", "attributes['a']: is given twice"},
      {kAsJob, R"({"attributes": []})", "attributes: must be an object, not a list"},
      {kAsJob, R"({"body": "hello world"})", "body: must be base64, not 'hello world'; use the"},
      {kAsJob, R"({"body": "hi.."})", "body: must be base64"},
      {kAsJob, R"({"body": 1234})", "body: must be base64"},
      {kAsJob, R"({"body": "", "text": "a"})", "text: cannot be given together with body"},
      {kAsJob, R"({"text": "a", "json": null})", "json: cannot be given together with text"},
      {kAsJob, R"({"text": {}})", "text: must be a string"},
      {kAsJob, R"({"buried": 1})", "buried: must be true or false"},
      {kAsJob, R"({"buried": "yes"})", "buried: must be true or false, not 'yes'"},
      {kAsJob, R"({"delay": {"seconds": 5}})", "delay: must be a duration"},
      {kAsUpdate, R"({"update_mask": {"paths": ["ttl"]}})", "update_mask: must be a string"},
      {kAsJob, R"({"priority": 4294967296})", "priority: must be a whole number of 32 bits"},
      {kAsJob, R"({"priority": -1})", "priority: must be a whole number"},
      {kAsJob, R"({"priority": true})", "priority: must be a whole number"},
      {kAsJob, R"({"delay": 5000})", "delay: must be a duration"},
      {kAsJob, R"({"delay": ""})", "delay: must be a duration"},
      {kAsJob, R"({"delay": "inf"})", "delay: must be a duration"},
      {kAsJob, R"({"delay": "0.0000000001s"})", "delay: must be a duration"},
      {kAsJob, R"({"delay": "315576000001s"})", "delay: must be a shorter duration"},
      {kAsPeek, R"({"job_id": 1.00000000000000001})", "job_id: must be a whole number"},
      {kAsPeek, R"({"job_id": 18446744073709551616})", "job_id: must be a whole number"},
      {kAsPeek, R"({"job_id": "1e2000000000"})", "job_id: must be a whole number"},
      {kAsPeek, R"({"job_id": ""})", "job_id: must be a whole number"},
      {kAsPeek, R"({"job_id": 1, "next": {}})", "next: cannot be given together with job_id"},
      {kAsPeek, R"({"next": []})", "next: must be an object, not a list"},
      {kAsUpdate, R"({"update_mask": ["ttl"]})", "update_mask: must be a string"},
      {kAsWorker, R"({"start_time": "2030-02-30T00:00:00Z"})", "start_time: must be a time"},
      {kAsWorker, R"({"start_time": "30-02-01T00:00:00Z"})", "start_time: must be a time"},
      {kAsEnqueue, "{\"jobs\": [\n\n  {\"attributes\": {\"p\": \"C:\\data\"}}]}",
       "jobs[0].attributes['p']: is malformed JSON at line 3, column 28, "
       R"(near 'es": {"p": "C:\d': )"
       "invalid string: forbidden character after backslash"},
  };
  for (const JsonCase& each : cases) {
    const std::string error = each.read(each.json);
    EXPECT_TRUE(error.starts_with(each.expected)) << each.json << "\n" << error;
  }
}

TEST(JsonRequest, MalformedJsonIsRefused) {
  for (const std::string& value : {"'a'"s,
                                   "a"s,
                                   "[1,]"s,
                                   "{\"a\":1,}"s,
                                   "{a:1}"s,
                                   "01"s,
                                   "1."s,
                                   ".5"s,
                                   "+1"s,
                                   "NaN"s,
                                   "1 2"s,
                                   "{}5"s,
                                   "tr ue"s,
                                   "/**/1"s,
                                   "\v1"s,
                                   "\"a\nb\""s,
                                   "\"a\0b\""s,
                                   "\"\\x41\""s,
                                   "\"\\u00 41\""s,
                                   "\"\xe9\""s,
                                   "\"\xed\xa0\x80\""s,
                                   "\"a"s,
                                   "1}"s,
                                   "1}\0"s,
                                   "\xEF\xBB\xBF[]"s,
                                   ""s,
                                   std::string(1 << 16, '\n') + "x",
                                   "\"\\n" + std::string(1 << 16, 'x')}) {
    const std::string error = kAsJob("{\"json\":" + value + "}");
    EXPECT_TRUE(absl::StrContains(error, "is malformed JSON at line")) << error;
  }
}

TEST(JsonRequest, JsonBodyIsStoredAsItWasWritten) {
  for (const std::string& value :
       {"null"s, "true"s, "-0"s, "1.10"s, "1E+2"s, "123456789012345678901234567890"s, "7"s,
        "1e999"s, R"("\udc00")"s, R"({"json":["hi \ud83d"]})"s, "\"\""s, R"("a\"\u00e9\\")"s, "[]"s,
        "{\"z\": 18446744073709551615,\n \"a\": [{}, \"é ]\"]}"s,
        std::string(kJsonDepthMax - 1, '[') + std::string(kJsonDepthMax - 1, ']')}) {
    for (const auto& [before, after] : {std::pair("", ""), std::pair(" \n", "\t ,\"ttl\":null")}) {
      std::string encoded;
      const std::string json = absl::StrCat("{\"json\":", before, value, after, "}");
      ASSERT_EQ(EncodeJsonRequest(*v1::JobSpec::descriptor(), json, &encoded), nullptr) << json;
      v1::JobSpec job;
      ASSERT_TRUE(job.ParseFromString(encoded));
      EXPECT_EQ(job.body(), value);
    }
  }
}

TEST(JsonRequest, LongStringsAreCutOnlyBetweenCharacters) {
  // A wrong cut would leave the rest to the lexer, which takes at most kJsonRunBytesMax.
  std::string json = R"({"text": "start)";
  std::string text = "start";
  while (json.size() < kJsonRunBytesMax * 5 / 4) {
    const std::string padding(text.size() % 7, 'x');
    json += R"(\ud83d\uDE00\uD7FF\\u\"é😀)" + padding;
    text += "😀\uD7FF\\u\"é😀" + padding;
  }
  std::string encoded;
  ASSERT_EQ(EncodeJsonRequest(*v1::JobSpec::descriptor(), json + "\"}", &encoded), nullptr);
  v1::JobSpec job;
  ASSERT_TRUE(job.ParseFromString(encoded));
  EXPECT_TRUE(job.body() == text);
  const std::string padding(1 << 15, 'x');
  for (const char* const fault : {"\\x", "\xff", "\xf0\"", "\\u\"", "\\ud83d"}) {
    const std::string error =
        kAsJob(absl::StrCat(R"({"text": "é)", padding, fault, padding, "\"}"));
    EXPECT_TRUE(error.starts_with("text: is malformed JSON")) << error;
  }
}

TEST(JsonRequest, ReadingStopsAtALimit) {
  std::string jobs = R"({"jobs": [)";
  std::string attributes = R"({"attributes": {)";
  std::string mask = R"({"update_mask": ")";
  for (size_t i = 0; i <= kJsonItemsMax; ++i) {
    jobs += "{},";
    absl::StrAppend(&attributes, "\"", i, R"(": "",)");
    mask += "a,";
  }
  // None of them ends, so an error about the limit shows that the rest was not read.
  const std::string too_many = ": has far too many items; split the request";
  EXPECT_EQ(kAsEnqueue(jobs), "jobs" + too_many);
  EXPECT_EQ(kAsJob(attributes), "attributes" + too_many);
  EXPECT_EQ(kAsUpdate(mask + "\""), "update_mask" + too_many);
  EXPECT_EQ(kAsJob("{\"json\":" + std::string(kJsonDepthMax, '[')),
            "json: is nested too deeply: JSON may have 128 levels");
  const auto skip = [](const JsonToken&) { return absl::OkStatus(); };
  EXPECT_TRUE(absl::StrContains(
      ReadJsonTokens("0." + std::string(kJsonRunBytesMax, '0') + "x", skip).message(), "1 MiB"));
}

}  // namespace
}  // namespace holdfast
