#include "cli/output/job_output.h"

#include <pty.h>
#include <unistd.h>

#include <cstdio>
#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

v1::Job ReservedJob() {
  v1::Job job;
  job.set_id(22);
  job.set_queue("mail");
  job.set_state(v1::JOB_STATE_RESERVED);
  job.set_priority(5);
  job.set_body("hello");
  job.mutable_lease()->set_job_id(22);
  job.mutable_lease()->set_token(3);
  job.mutable_lease_remaining()->set_seconds(90);
  (*job.mutable_attributes())["to"] = "anna";
  return job;
}

TEST(JobJson, HasTheLeaseAsTheCommandsTakeIt) {
  const nlohmann::json json = JobJson(ReservedJob());
  EXPECT_EQ(json["lease"], "22:3");
  EXPECT_EQ(json["token"], 3);
  EXPECT_EQ(json["lease_remaining"], "1m30s");
  EXPECT_EQ(json["state"], "reserved");
  EXPECT_EQ(json["body"], "hello");
  EXPECT_EQ(json["attributes"]["to"], "anna");
}

TEST(JobJson, GivesABodyThatIsNotTextAsBase64) {
  v1::Job job = ReservedJob();
  for (const std::string& body :
       {std::string("\xff\x00", 2), std::string("\xc3"), std::string("\xed\xa0\x80")}) {
    job.set_body(body);
    const nlohmann::json json = JobJson(job);
    EXPECT_FALSE(json.contains("body"));
    EXPECT_TRUE(json.contains("body_base64"));
  }
  job.set_body(std::string("\xff\x00", 2));
  EXPECT_EQ(JobJson(job)["body_base64"], "/wA=");
}

TEST(JobJson, KeepsTextOfAnyLanguageAndNulBytes) {
  v1::Job job = ReservedJob();
  for (const std::string& body : {std::string("gr\xc3\xbc\xc3\x9f"), std::string("a\0b", 3),
                                  std::string(), std::string("\"\\\n")}) {
    job.set_body(body);
    EXPECT_EQ(JobJson(job)["body"].get<std::string>(), body);
  }
}

TEST(JobText, LeavesOutWhatIsNotThere) {
  const std::string text = JobText(ReservedJob());
  EXPECT_NE(text.find("lease: 22:3\n"), std::string::npos) << text;
  EXPECT_NE(text.find("lease left: 1m30s\n"), std::string::npos) << text;
  EXPECT_NE(text.find("attribute to: anna\n"), std::string::npos) << text;
  EXPECT_EQ(text.find("buried"), std::string::npos) << text;
  EXPECT_EQ(text.find("dedup"), std::string::npos) << text;
}

// The value looked like a further line of the output, and recoloured the terminal.
TEST(JobText, ShowsUsersTextOnItsOwnLine) {
  v1::Job job = ReservedJob();
  job.set_dedup_key("a\nid: 1");
  (*job.mutable_attributes())["k\r"] = "v\nstate: forged \x1b[31m";
  const std::string text = JobText(job);
  EXPECT_NE(text.find("\ndedup key: a\\nid: 1\n"), std::string::npos) << text;
  EXPECT_NE(text.find("\nattribute k\\r: v\\nstate: forged \\x1b[31m\n"), std::string::npos)
      << text;
}

TEST(JobText, ShowsAnAttributeWithAnEmptyValue) {
  v1::Job job = ReservedJob();
  (*job.mutable_attributes())["tenant"] = "";
  EXPECT_NE(JobText(job).find("\nattribute tenant: \n"), std::string::npos) << JobText(job);
}

// What arrives where a body is printed to.
std::string Printed(int write_to, int read_from, const std::string& body) {
  std::FILE* const out = fdopen(write_to, "w");
  PrintBody(body, out);
  std::fclose(out);
  std::string printed;
  char piece[64];
  // A terminal gives a line at a time.
  for (ssize_t size = 0; (size = read(read_from, piece, sizeof(piece))) > 0;) {
    printed.append(piece, static_cast<size_t>(size));
  }
  close(read_from);
  return printed;
}

TEST(PrintBody, IsExactForProgramsAndSafeForTerminals) {
  const std::string body = "22:4\n\x1b[2Jforged";
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  EXPECT_EQ(Printed(ends[1], ends[0], body), body + "\n");
  int terminal = -1;
  int other_end = -1;
  ASSERT_EQ(openpty(&other_end, &terminal, nullptr, nullptr, nullptr), 0);
  EXPECT_EQ(Printed(terminal, other_end, body), "  22:4\r\n  \\x1b[2Jforged\r\n");
}

TEST(QueueOutput, SaysTheSameCountsInBothForms) {
  v1::Queue queue;
  queue.set_name("mail");
  queue.mutable_counts()->set_ready(17);
  queue.set_max_jobs(99);
  EXPECT_EQ(QueueJson(queue)["counts"]["ready"], 17);
  EXPECT_EQ(QueueJson(queue)["max_jobs"], 99);
  EXPECT_NE(QueueText(queue).find("ready: 17\n"), std::string::npos);
  EXPECT_NE(QueueText(queue).find("max jobs: 99\n"), std::string::npos);
}

TEST(JobOutput, SuspendedJobShowsNoReadyTimeButKeepsItsJsonState) {
  v1::Job job;
  job.set_state(v1::JOB_STATE_DELAYED);
  job.mutable_ready_time()->set_seconds(630'720'060);
  job.mutable_suspend_time()->set_seconds(60);
  job.set_open_children(2);
  const std::string text = JobText(job);
  EXPECT_NE(text.find("state: suspended\nsuspended since: 1970-01-01T00:01:00.000Z\n"
                      "open children: 2\n"),
            std::string::npos)
      << text;
  EXPECT_EQ(text.find("ready at"), std::string::npos) << text;
  EXPECT_EQ(JobJson(job)["state"], "delayed");
  EXPECT_EQ(JobJson(job)["open_children"], 2);
}

}  // namespace
}  // namespace holdfast
