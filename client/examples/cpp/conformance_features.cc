#include "client/examples/cpp/conformance_features.h"

#include <unistd.h>

#include <cstdio>
#include <iostream>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "nlohmann/json.hpp"
#include "proto/holdfast/schedule/v1/schedule.pb.h"

namespace holdfast::conformance {
namespace {

using Json = nlohmann::json;

void Print(const char* event, Json facts) {
  facts["event"] = event;
  std::puts(facts.dump().c_str());
  std::fflush(stdout);
}

Verdict DoneWith(const std::string& text) {
  return Verdict::Done().WithResult(Json{{"text", text}}.dump(), v1::RESULT_FORMAT_JSON);
}

EnqueueItem ToItem(const Json& given) {
  EnqueueItem item;
  item.body =
      given.contains("hex") ? absl::HexStringToBytes(given.value("hex", "")) : given["data"].dump();
  for (const auto& [name, value] : given.items()) {
    if (value.is_null()) continue;
    if (name == "priority") item.options.priority = value.get<uint32_t>();
    if (name == "delay_ms") item.options.delay = absl::Milliseconds(value.get<int64_t>());
    if (name == "group") value.get_to(item.options.group);
    if (name == "dedup_key") value.get_to(item.options.dedup_key);
    if (name == "attributes") value.get_to(item.options.attributes);
  }
  return item;
}

Json ToAnswer(const absl::Status& status) {
  return status.ok() ? Json::object() : Json{{"error", std::string(status.message())}};
}

Json ToAnswer(const absl::StatusOr<std::string>& result) {
  return result.ok() ? Json::parse(*result) : ToAnswer(result.status());
}

Json AddMany(Client& client, const std::string& queue, const Json& command) {
  std::vector<EnqueueItem> items;
  for (const Json& item : command["items"]) items.push_back(ToItem(item));
  Json answer;
  for (const auto& job : client.EnqueueItems(queue, std::move(items))) {
    if (!job.ok()) return ToAnswer(job.status());
    answer["ids"].push_back(job->id);
  }
  return answer;
}

absl::Status AddBatch(Client& client, const std::string& queue, const Json& command) {
  v1::EnqueueRequest request;
  request.set_queue(queue);
  for (const Json& item : command["items"]) request.add_jobs()->set_body(item["data"].dump());
  v1::BatchSpec& batch = *request.mutable_batch();
  batch.set_name(command.value("name", ""));
  batch.set_close(true);
  batch.mutable_on_end()->set_queue(queue);
  batch.mutable_on_end()->mutable_job()->set_body(command["data"].dump());
  return client.Call(&v1::Holdfast::Stub::Enqueue, request).status();
}

absl::Status PutSchedule(Client& client, const std::string& queue, const Json& command) {
  schedule::v1::PutScheduleRequest request;
  request.set_queue(queue);
  request.set_name(command.value("name", ""));
  request.mutable_timing()->set_cron(command.value("cron", ""));
  request.mutable_timing()->set_time_zone(command.value("time_zone", ""));
  request.mutable_job()->set_body(command["data"].dump());
  const std::string path = "/holdfast.schedule.v1.Schedules/PutSchedule";
  return client.Call<schedule::v1::PutScheduleResponse>(path, request).status();
}

absl::Status DeleteSchedule(Client& client, const std::string& queue, const Json& command) {
  schedule::v1::DeleteScheduleRequest request;
  request.set_queue(queue);
  request.set_name(command.value("name", ""));
  const std::string path = "/holdfast.schedule.v1.Schedules/DeleteSchedule";
  return client.Call<schedule::v1::DeleteScheduleResponse>(path, request).status();
}

void PrintProgress(const v1::Job& job) {
  Print("progress", {{"fraction", job.progress().fraction()}, {"text", job.progress().text()}});
}

Json ViaGenericCall(const absl::Status& status) {
  Json answer = ToAnswer(status);
  answer["generic"] = true;
  return answer;
}

Json ToAnswer(const absl::StatusOr<v1::Job>& job) {
  if (!job.ok()) return ToAnswer(job.status());
  const std::string state = v1::JobState_Name(job->state()).substr(sizeof("JOB_STATE_") - 1);
  return {{"id", job->id()},
          {"state", absl::AsciiStrToLower(state)},
          {"queue", job->queue()},
          {"priority", job->priority()},
          {"group", job->group()},
          {"failures", job->failures()},
          {"data", Json::parse(job->body())}};
}

Json ToAnswer(const absl::StatusOr<v1::Queue>& queue) {
  if (!queue.ok()) return ToAnswer(queue.status());
  const auto& counts = queue->counts();
  return {{"ready", counts.ready()},
          {"delayed", counts.delayed()},
          {"reserved", counts.reserved()},
          {"buried", counts.buried()},
          {"paused", queue->paused()}};
}

absl::StatusOr<v1::Job> ReserveOne(Client& client, const std::string& queue,
                                   std::optional<JobHandle>* held) {
  auto reserved = client.Reserve(queue, absl::Seconds(5));
  if (!reserved.ok()) return reserved.status();
  *held = *std::move(reserved);
  if (!held->has_value()) return absl::NotFoundError("no job is ready");
  return (*held)->job();
}

absl::Status SettleHeld(std::optional<JobHandle>* held, const std::string& how) {
  if (!held->has_value()) return absl::FailedPreconditionError("no job is reserved");
  if (how == "touch") return (*held)->Touch();
  if (how == "delete") return (*held)->Delete();
  return (*held)->Settle(how == "bury" ? Verdict::Buried() : Verdict::Snooze());
}

Json MakeTestJob(const Json& data) {
  v1::Job job;
  job.set_body(data.dump());
  const WorkItem item(job);
  return {{"data", Json::parse(item.job().body())}};
}

Json AddPending(Client& client, const std::string& queue, const Json& data,
                std::optional<PendingHandle>* pending) {
  auto added = client.EnqueuePending(queue, data.dump());
  if (!added.ok()) return ToAnswer(added.status());
  return {{"id", pending->emplace(*std::move(added)).id()}};
}

// `held`: the job from the last `reserve`. `pending`: that from the last `pend`.
Json Execute(Client& client, const std::string& queue, const Json& command,
             std::optional<JobHandle>* held, std::optional<PendingHandle>* pending) {
  const std::string op = command["op"];
  if (op == "pend") return AddPending(client, queue, command["data"], pending);
  if (op == "commit" && pending->has_value()) return ToAnswer((*pending)->Release().status());
  if (op == "many") return AddMany(client, queue, command);
  if (op == "batch") return ViaGenericCall(AddBatch(client, queue, command));
  if (op == "schedule") return ViaGenericCall(PutSchedule(client, queue, command));
  if (op == "unschedule") return ViaGenericCall(DeleteSchedule(client, queue, command));
  if (op == "call") return ToAnswer(client.EnqueueAndWait(queue, command["data"].dump()));
  if (op == "wait") {
    const auto job = client.WaitForJob(command["id"], {.on_progress = PrintProgress});
    return job.ok() ? ToAnswer(ResultOf(*job)) : ToAnswer(job.status());
  }
  if (op == "get_job") return ToAnswer(client.GetJob(command["id"]));
  if (op == "get_queue") return ToAnswer(client.GetQueue(queue));
  if (op == "reserve") return ToAnswer(ReserveOne(client, queue, held));
  if (op == "settle") return ToAnswer(SettleHeld(held, command["how"]));
  if (op == "test_job") return MakeTestJob(command["data"]);
  if (op == "words") return {{"snooze", "Snooze"}};
  if (op != "enqueue") return {{"unsupported", true}};
  const EnqueueItem item = ToItem(command);
  const auto job = client.EnqueueWithResult(queue, item.body, item.options);
  return job.ok() ? Json{{"id", job->id}, {"duplicate", job->duplicate}} : ToAnswer(job.status());
}

}  // namespace

Verdict Serve(const WorkItem& item) {
  const v1::Job& job = item.job();
  const Json task = Json::parse(job.body());
  const std::string kind = task["kind"];
  const std::string gate = task["gate"];
  const std::string text = task["text"];
  Print("start", {{"n", task["n"]}});
  if (kind == "progress") item.SetProgress(0.5, text);
  while (!gate.empty() && access(gate.c_str(), F_OK) != 0) {
    absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(10));
  }
  Print("end", {{"n", task["n"]}});
  // Follow-ups are part of the verdict, so a handler that throws cannot name any.
  if (kind == "fail" || kind == "rescue" || kind == "chain_fail") throw std::runtime_error(text);
  if (kind == "bury") return Verdict::Buried().Because({.message = text});
  if (kind == "snooze") return Verdict::Snooze(absl::Hours(1));
  if (kind == "retry") return Verdict::Failed().Because({.message = text}).After(absl::Hours(1));
  if (kind == "hold_group") return Verdict::Snooze().HoldingGroup(absl::Minutes(30));
  if (kind == "hold_queue") return Verdict::Snooze().HoldingQueue(absl::Minutes(30));
  if (kind == "chain") {
    return Verdict::Done().Then(job.queue() + ".next", job.body(), {.group = text});
  }
  if (kind == "describe") {
    return DoneWith(absl::StrCat(job.id(), " ", job.queue(), " ", job.attempts(), " ", job.group(),
                                 " ", job.attributes().at("note")));
  }
  if (kind != "summary") return DoneWith(text);
  const v1::Batch& batch = job.ended_batch();
  return DoneWith(absl::StrCat(batch.done(), "/", batch.failed(), "/", batch.total()));
}

Verdict Surround(const WorkItem& item, const std::function<Verdict()>& next) {
  const Json task = Json::parse(item.job().body());
  const std::string kind = task["kind"];
  Print("before", {{"n", task["n"]}});
  if (kind == "veto") return Verdict::Buried().Because({.message = task.value("text", "")});
  const Verdict verdict = next();
  Print("after", {{"n", task["n"]}});
  return kind == "rescue" ? Verdict::Done() : verdict;
}

int Drive(Client& client, const std::string& queue) {
  std::optional<JobHandle> held;
  std::optional<PendingHandle> pending;
  for (std::string line; std::getline(std::cin, line);) {
    Print("answer", Execute(client, queue, Json::parse(line), &held, &pending));
  }
  return 0;
}

}  // namespace holdfast::conformance
