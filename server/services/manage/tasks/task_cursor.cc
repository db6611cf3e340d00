#include "server/services/manage/tasks/task_cursor.h"

#include <xxhash.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "base/coding.h"
#include "base/types.h"

namespace holdfast {
namespace {

constexpr size_t kMoveTargetsMax = 256;

uint64_t HashOfMoveTarget(std::string_view queue) {
  return static_cast<uint32_t>(XXH3_64bits(queue.data(), queue.size()));
}

}  // namespace

bool MoveTargets::Add(std::string_view queue) {
  return !Contains(queue) && hashes_.insert(HashOfMoveTarget(queue)).second;
}

bool MoveTargets::Contains(std::string_view queue) const {
  return hashes_.size() >= kMoveTargetsMax || hashes_.contains(HashOfMoveTarget(queue));
}

std::string TaskCursor::Text() const {
  std::string bytes;
  for (const uint64_t part : {after.key, after.id, end.key, end.id, next_id})
    PutVarint(&bytes, part);
  if (stage != MoveStage::kNone) {
    PutVarint(&bytes, static_cast<uint64_t>(stage));
    PutVarint(&bytes, departure.micros());
    for (const uint64_t hash : targets.hashes_) PutVarint(&bytes, hash);
  }
  return absl::WebSafeBase64Escape(bytes);
}

bool TaskCursor::Parse(const std::string& text) {
  std::string bytes;
  if (!absl::WebSafeBase64Unescape(text, &bytes)) return false;
  ByteReader reader(bytes);
  for (uint64_t* const part : {&after.key, &after.id, &end.key, &end.id, &next_id})
    reader.Varint(part);
  if (reader.Done()) return true;
  uint64_t number = 0;
  uint64_t micros = 0;
  if (!reader.Varint(&number) || !reader.Varint(&micros)) return false;
  if (number == 0 || number > static_cast<uint64_t>(MoveStage::kArriving)) return false;
  stage = static_cast<MoveStage>(number);
  departure = LogTime::FromMicros(micros);
  while (!reader.Done()) {
    if (!reader.Varint(&number)) return false;
    targets.hashes_.insert(number);
  }
  return true;
}

}  // namespace holdfast
