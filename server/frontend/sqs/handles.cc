#include "server/frontend/sqs/handles.h"

#include <xxhash.h>

#include <cstddef>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/wire/parameters.h"

namespace holdfast::sqs {
namespace {

constexpr uint8_t kHandleVersion = 1;
constexpr size_t kHandleBytesMax = 1024;

// The bytes after the version.
std::optional<std::string> UnwrapHandle(std::string_view text) {
  std::string bytes;
  if (text.size() > kHandleBytesMax ||
      !absl::WebSafeBase64Unescape({text.data(), text.size()}, &bytes) ||
      !bytes.starts_with(static_cast<char>(kHandleVersion))) {
    return std::nullopt;
  }
  bytes.erase(0, 1);
  return bytes;
}

// SQS's task ids are UUIDs. Ours have 16 digits, which fill the first three groups of one.
constexpr size_t kTaskIdDigits = 16;
constexpr std::string_view kTaskUuidEnd = "-8000-000000000000";

std::string UuidOfTask(std::string task) {
  if (task.size() != kTaskIdDigits) return task;
  return task.insert(12, 1, '-').insert(8, 1, '-').append(kTaskUuidEnd);
}

// Any other text stays as it is.
std::string TaskOfUuid(std::string_view uuid) {
  std::string task(uuid.substr(0, kTaskIdDigits + 2));
  std::erase(task, '-');
  return UuidOfTask(task) == uuid ? task : std::string(uuid);
}

}  // namespace

MessageHandles::MessageHandles(std::string_view cluster_id)
    : seed_(XXH3_64bits(cluster_id.data(), cluster_id.size())) {}

std::string MessageHandles::MessageIdOf(JobId job) const {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const uint64_t number = job.value();
  XXH128_hash_t bits = XXH3_128bits_withSeed(&number, sizeof(number), seed_);
  // Version 4 and its variant, because some clients check them.
  std::string id = "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx";
  for (char& digit : id) {
    if (digit != 'x' && digit != 'y') continue;
    digit = kDigits[digit == 'x' ? bits.low64 & 15 : 8 + (bits.low64 & 3)];
    bits.low64 = bits.low64 >> 4 | bits.high64 << 60;
    bits.high64 >>= 4;
  }
  return id;
}

std::string MessageHandles::HandleOf(const Receipt& receipt, std::string_view queue) const {
  std::string bytes;
  PutFixed8(&bytes, kHandleVersion);
  PutVarint(&bytes, receipt.lease.job.value());
  PutVarint(&bytes, receipt.lease.token.value());
  PutVarint(&bytes, receipt.received.micros());
  const uint64_t seed = XXH3_64bits_withSeed(queue.data(), queue.size(), seed_);
  PutFixed64(&bytes, XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed));
  return absl::WebSafeBase64Escape(bytes);
}

std::optional<Receipt> MessageHandles::ReceiptOf(std::string_view handle,
                                                 std::string_view queue) const {
  const std::optional<std::string> bytes = UnwrapHandle(handle);
  if (!bytes) return std::nullopt;
  ByteReader reader(*bytes);
  uint64_t job = 0;
  uint64_t token = 0;
  uint64_t micros = 0;
  if (!reader.Varint(&job) || !reader.Varint(&token) || !reader.Varint(&micros) || job == 0 ||
      job >= kJobIdEnd || token == 0) {
    return std::nullopt;
  }
  const Receipt receipt = {.lease = {JobId(job), LeaseToken(token)},
                           .received = LogTime::FromMicros(micros)};
  if (HandleOf(receipt, queue) != handle) return std::nullopt;
  return receipt;
}

std::string EncodeMoveHandle(const MoveHandle& handle) {
  return absl::Base64Escape(absl::StrCat(R"({"taskId":")", UuidOfTask(handle.task),
                                         R"(","sourceArn":")", handle.source_arn, "\"}"));
}

std::optional<MoveHandle> DecodeMoveHandle(std::string_view text) {
  std::string json;
  if (text.size() > kHandleBytesMax || !absl::Base64Unescape({text.data(), text.size()}, &json)) {
    return std::nullopt;
  }
  Parameters fields;
  fields.ReadJson(json);
  const std::string_view task = fields.root()["taskId"].RequiredText();
  const std::string_view arn = fields.root()["sourceArn"].RequiredText();
  if (fields.TakeError() || !IsEntryId(task) || !QueueOfArn(arn)) return std::nullopt;
  return MoveHandle{.task = TaskOfUuid(task), .source_arn = std::string(arn)};
}

std::string EncodeNextToken(std::string_view queue) {
  std::string bytes;
  PutFixed8(&bytes, kHandleVersion);
  return absl::WebSafeBase64Escape(bytes.append(queue));
}

std::optional<std::string> DecodeNextToken(std::string_view token) {
  std::optional<std::string> queue = UnwrapHandle(token);
  if (!queue || !IsQueueName(*queue)) return std::nullopt;
  return queue;
}

}  // namespace holdfast::sqs
