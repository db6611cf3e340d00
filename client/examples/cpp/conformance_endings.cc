#include "client/examples/cpp/conformance_endings.h"

#include <pthread.h>

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <new>
#include <stdexcept>
#include <utility>

#include "absl/synchronization/notification.h"
#include "nlohmann/json.hpp"

namespace holdfast::conformance {
namespace {

using Json = nlohmann::json;

// Middleware runs on its handler's thread.
thread_local bool is_repeat = false;

void Report(const char* event, const Json& row, const WorkItem& item) {
  const Json line = {{"event", event}, {"n", row["n"]}, {"token", item.job().lease().token()}};
  std::puts(line.dump().c_str());
  std::fflush(stdout);
}

Verdict SurroundEnding(const WorkItem& item, const std::function<Verdict()>& next) {
  const std::string middleware = Json::parse(item.job().body())["middleware"];
  if (middleware == "skip") return Verdict::Skipped();
  is_repeat = false;
  Verdict verdict = next();
  if (middleware == "fail") throw std::runtime_error("the middleware failed");
  is_repeat = middleware == "repeat" && verdict.kind == Verdict::Kind::kFail;
  return is_repeat ? next() : std::move(verdict);
}

Verdict VerdictOf(const std::string& handler) {
  if (handler == "return" || (handler == "error_once" && is_repeat)) return Verdict::Done();
  if (handler == "skip") return Verdict::Skipped();
  if (handler == "bury") return Verdict::Buried();
  if (handler == "snooze") return Verdict::Snooze(absl::Hours(1));
  if (handler == "retry") return Verdict::Failed();
  if (handler == "retry_later") return Verdict::Failed().After(absl::Hours(1));
  if (handler == "bad_follow_up") return Verdict::Done().Then("no:such name", "");
  if (handler == "crash") throw std::bad_alloc();
  if (handler == "exit") pthread_exit(nullptr);
  throw std::runtime_error(handler);
}

}  // namespace

Worker::Options EndingsOptions(const std::string& queue) {
  return {.queues = {queue},
          .parallel = static_cast<uint32_t>(std::stoul(std::getenv("ENDINGS_SLOTS"))),
          .middleware = SurroundEnding,
          .job_timeout = absl::Seconds(std::stoi(std::getenv("ENDINGS_TIMEOUT_S")))};
}

Verdict ActOutEnding(const WorkItem& item) {
  const Json row = Json::parse(item.job().body());
  Report("work", row, item);
  if (row["cancel"] != "-") {
    while (!item.cancelled()) {
      absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(10));
    }
    Report("cancelled", row, item);
  }
  Verdict verdict = VerdictOf(row["handler"]);
  if (row["follow_up"] == "-") return verdict;
  return verdict.Then("next", Json{{"n", row["n"]}}.dump());
}

}  // namespace holdfast::conformance
