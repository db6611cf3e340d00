#include "tests/cluster/chaos/sqs_load.h"

#include <array>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/testing/wait.h"
#include "client/client.h"
#include "tests/cluster/chaos/sqs_client.h"

namespace holdfast::testing {
namespace {

constexpr std::array<const char*, 3> kSqsQueueNames = {"sqs-a.fifo", "sqs-b.fifo", "sqs-standard"};
constexpr uint64_t kSqsGroupsPerQueue = 4;
constexpr int kSqsConsumersPerQueue = 2;
constexpr absl::Duration kSqsSendPause = absl::Milliseconds(250);
constexpr absl::Duration kSqsChangePause = absl::Milliseconds(700);
constexpr absl::Duration kSqsRetryPause = absl::Milliseconds(100);
// Well within the minute for which a node remembers an invocation id.
constexpr absl::Duration kSqsSendRepeatedFor = absl::Seconds(15);
constexpr absl::Duration kSqsStuckAfter = absl::Seconds(60);

// 0 if the text is no number.
uint64_t NumberInSqsText(const std::string& text) {
  uint64_t number = 0;
  return absl::SimpleAtoi(text, &number) ? number : 0;
}

// A body is "GROUP NUMBER".
std::string GroupOfSqsBody(const std::string& body) { return body.substr(0, body.find(' ')); }

nlohmann::json SqsRequestFor(const std::string& queue) {
  nlohmann::json request;
  request["QueueUrl"] = "http://127.0.0.1/000000000000/" + queue;
  return request;
}

// Mostly deletes the message, with `delete_handle`. True: the delete was acknowledged.
bool SettleSqsMessage(nlohmann::json request, const std::string& delete_handle, SqsReceipt* receipt,
                      SqsClient* client, Prng* random) {
  const uint64_t percentile = random->Below(100);
  if (percentile == 0) return false;
  if (percentile <= 5) {
    request["VisibilityTimeout"] = 0;
    client->Call("ChangeMessageVisibility", request).IgnoreError();
    return false;
  }
  request["ReceiptHandle"] = delete_handle;
  const int64_t sent_micros = NowMicros();
  const absl::Status status = client->Call("DeleteMessage", request);
  if (!absl::IsFailedPrecondition(status)) receipt->delete_sent_micros = sent_micros;
  if (status.ok()) receipt->delete_acknowledged_micros = NowMicros();
  return status.ok();
}

}  // namespace

absl::Status SqsLoad::Start() {
  SqsClient client(addresses_, 0);
  for (const char* name : kSqsQueueNames) {
    const std::string queue = name;
    nlohmann::json request;
    request["QueueName"] = queue;
    request["Attributes"]["VisibilityTimeout"] = "2";
    if (queue.ends_with(".fifo")) request["Attributes"]["FifoQueue"] = "true";
    absl::Status status;
    const auto is_created = [&] {
      status = client.Call("CreateQueue", request);
      return status.ok();
    };
    if (!WaitUntil(is_created, kSqsStuckAfter)) return status;
    producers_.emplace_back(&SqsLoad::Produce, this, queue, Prng(random_.Next()));
    for (int i = 0; i < kSqsConsumersPerQueue; ++i) {
      consumers_.emplace_back(&SqsLoad::Consume, this, queue, Prng(random_.Next()));
    }
  }
  producers_.emplace_back(&SqsLoad::ChangeSettings, this, Prng(random_.Next()));
  return absl::OkStatus();
}

void SqsLoad::ChangeSettings(Prng random) {
  SqsClient client(addresses_, random.Next());
  nlohmann::json delay = SqsRequestFor(kSqsQueueNames[1]);
  nlohmann::json retention = SqsRequestFor(kSqsQueueNames[2]);
  while (!stop_producers_.WaitFor(kSqsChangePause)) {
    delay["Attributes"]["DelaySeconds"] = absl::StrCat(random.Below(4));
    // Longer than any run, so no message may expire.
    retention["Attributes"]["MessageRetentionPeriod"] =
        absl::StrCat(86'400 * random.Between(4, 14));
    if (client.Call("SetQueueAttributes", random.Chance(3, 4) ? delay : retention).ok()) {
      ++changed_settings_;
    }
  }
}

std::string SqsLoad::FirstHandleOf(const nlohmann::json& message) {
  const absl::MutexLock lock(&mutex_);
  return first_handles_.emplace(message.value("Body", ""), message.value("ReceiptHandle", ""))
      .first->second;
}

SqsMessageStory& SqsLoad::StoryOf(const std::string& queue, const std::string& body) {
  const std::string name = GroupOfSqsBody(body);
  SqsGroupStory& group = history_[absl::StrCat(queue, "/", name)];
  group.is_fifo = queue.ends_with(".fifo");
  return group.messages[NumberInSqsText(body.substr(name.size()))];
}

void SqsLoad::Produce(const std::string& queue, Prng random) {
  SqsClient client(addresses_, random.Next());
  while (!stop_producers_.WaitFor(kSqsSendPause)) {
    const std::string group = absl::StrCat("tenant-", random.Below(kSqsGroupsPerQueue));
    const nlohmann::json entries = NewEntries(queue, group, random.Between(1, 4));
    // A FIFO queue must recognize a repeat by its deduplication ids alone.
    const std::string invocation_id = queue.ends_with(".fifo") ? "" : MakeRequestId();
    const MonotonicTime begin = MonotonicTime::Now();
    do {
      if (!Send(queue, entries, invocation_id, &client)) continue;
      if (!random.Chance(1, 10)) break;
      client.UseNextNode();
    } while (!stop_producers_.WaitFor(kSqsRetryPause) &&
             MonotonicTime::Now() - begin < kSqsSendRepeatedFor);
  }
}

nlohmann::json SqsLoad::NewEntries(const std::string& queue, const std::string& group,
                                   uint64_t count) {
  nlohmann::json entries = nlohmann::json::array();
  const absl::MutexLock lock(&mutex_);
  for (uint64_t i = 0; i < count; ++i) {
    const uint64_t number = ++last_message_;
    const std::string body = absl::StrCat(group, " ", number);
    StoryOf(queue, body).was_sent = true;
    nlohmann::json entry;
    entry["Id"] = absl::StrCat(i);
    entry["MessageBody"] = body;
    if (queue.ends_with(".fifo")) {
      entry["MessageGroupId"] = group;
      entry["MessageDeduplicationId"] = absl::StrCat(number);
    }
    entries.push_back(std::move(entry));
  }
  return entries;
}

bool SqsLoad::Send(const std::string& queue, const nlohmann::json& entries,
                   const std::string& invocation_id, SqsClient* client) {
  nlohmann::json request = SqsRequestFor(queue);
  const auto acknowledge = [&](const nlohmann::json& entry, const nlohmann::json& id) {
    const absl::MutexLock lock(&mutex_);
    StoryOf(queue, entry.value("MessageBody", ""))
        .acknowledged_ids.push_back(id.get<std::string>());
  };
  if (entries.size() == 1) {
    request.update(entries.front());
    request.erase("Id");
    if (!client->Call("SendMessage", request, invocation_id).ok()) return false;
    acknowledge(entries.front(), client->Answered("MessageId"));
    return true;
  }
  request["Entries"] = entries;
  if (!client->Call("SendMessageBatch", request, invocation_id).ok()) return false;
  for (const nlohmann::json& result : client->Answered("Successful")) {
    acknowledge(entries.at(NumberInSqsText(result.value("Id", ""))), result.at("MessageId"));
  }
  return true;
}

void SqsLoad::Consume(const std::string& queue, Prng random) {
  SqsClient client(addresses_, random.Next());
  nlohmann::json request = SqsRequestFor(queue);
  request["WaitTimeSeconds"] = 1;
  request["MessageSystemAttributeNames"].push_back("ApproximateReceiveCount");
  while (!stop_consumers_.IsSet()) {
    request["MaxNumberOfMessages"] = random.Between(1, 10);
    SqsReceipt arrival = {.answer = ++last_answer_, .asked_micros = NowMicros()};
    if (!client.Call("ReceiveMessage", request).ok()) {
      stop_consumers_.WaitFor(kSqsRetryPause);
      continue;
    }
    arrival.received_micros = NowMicros();
    // The work, during which another consumer must get nothing from these groups.
    stop_consumers_.WaitFor(absl::Milliseconds(static_cast<int64_t>(random.Between(1, 20))));
    Handle(queue, std::move(arrival), &client, &random);
  }
}

void SqsLoad::Handle(const std::string& queue, SqsReceipt arrival, SqsClient* client,
                     Prng* random) {
  std::set<std::string> halted_groups;  // an earlier message may still exist
  for (const nlohmann::json& message : client->Answered("Messages")) {
    ++arrival.position;
    SqsReceipt receipt = arrival;
    receipt.message_id = message.value("MessageId", "");
    receipt.receive_count =
        NumberInSqsText(message.at("Attributes").value("ApproximateReceiveCount", ""));
    const std::string body = message.value("Body", "");
    const std::string group = GroupOfSqsBody(body);
    nlohmann::json request = SqsRequestFor(queue);
    const std::string handle = message.value("ReceiptHandle", "");
    request["ReceiptHandle"] = handle;
    const bool uses_first = !queue.ends_with(".fifo") && random->Chance(3, 4);
    const std::string delete_handle = uses_first ? FirstHandleOf(message) : handle;
    if (halted_groups.contains(group) ||
        !SettleSqsMessage(request, delete_handle, &receipt, client, random)) {
      halted_groups.insert(group);
    } else {
      ++deleted_;
      if (delete_handle != handle) ++deleted_with_earlier_handle_;
    }
    const absl::MutexLock lock(&mutex_);
    StoryOf(queue, body).receipts.push_back(std::move(receipt));
  }
}

absl::Status SqsLoad::AwaitDrained(const std::string& queue) {
  nlohmann::json request = SqsRequestFor(queue);
  nlohmann::json zeros;
  for (const char* state : {"", "NotVisible", "Delayed"}) {
    const std::string name = absl::StrCat("ApproximateNumberOfMessages", state);
    request["AttributeNames"].push_back(name);
    zeros[name] = "0";
  }
  SqsClient client(addresses_, 0);
  std::string left;
  const auto is_drained = [&] {
    const absl::Status status = client.Call("GetQueueAttributes", request);
    left = status.ok() ? client.Answered("Attributes").dump() : status.ToString();
    return left == zeros.dump();
  };
  for (uint64_t before = deleted_.load(); !WaitUntil(is_drained, kSqsStuckAfter);) {
    // The second condition ends the wait if deleted messages keep coming back.
    const uint64_t now = deleted_.load();
    if (std::exchange(before, now) != now && now <= 2 * last_message_.load()) continue;
    return absl::DeadlineExceededError(absl::StrCat(queue, " does not drain: ", left));
  }
  return absl::OkStatus();
}

void SqsLoad::StopThreads() {
  stop_producers_.Set();
  stop_consumers_.Set();
  for (std::thread& producer : std::exchange(producers_, {})) producer.join();
  for (std::thread& consumer : std::exchange(consumers_, {})) consumer.join();
}

SqsLoad::Result SqsLoad::Finish() {
  stop_producers_.Set();
  for (std::thread& producer : std::exchange(producers_, {})) producer.join();
  Result result;
  for (const char* queue : kSqsQueueNames) {
    const absl::Status drained = AwaitDrained(queue);
    if (!drained.ok()) result.violations.push_back({kSqsKeptRule, drained.ToString()});
  }
  StopThreads();
  result.checked["SQS deletes with an earlier handle"] = deleted_with_earlier_handle_;
  result.checked["SQS changes of a delay or a retention"] = changed_settings_;
  const absl::MutexLock lock(&mutex_);
  for (const Violation& found : CheckSqsHistory(history_)) result.violations.push_back(found);
  for (const auto& [name, group] : history_) {
    uint64_t& count = result.checked[group.is_fifo ? kSqsFifoChecked : "SQS messages, standard"];
    for (const auto& [number, message] : group.messages) {
      count += message.acknowledged_ids.empty() ? 0 : 1;
      result.checked["SQS messages: acknowledged again"] +=
          message.acknowledged_ids.size() > 1 ? 1 : 0;
      result.checked["SQS messages: delivered again"] += message.receipts.size() > 1 ? 1 : 0;
    }
  }
  return result;
}

}  // namespace holdfast::testing
