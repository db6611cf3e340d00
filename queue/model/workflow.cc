#include "queue/model/workflow.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/types.h"

namespace holdfast {
namespace {

constexpr char kChildKeyMark = '\xff';

}  // namespace

std::string ChildKey(JobId parent, std::string_view step) {
  std::string key(1, kChildKeyMark);
  PutBigEndian64(&key, parent.value());
  return key.append(step);
}

JobId ParentInKey(std::string_view key) {
  if (!key.starts_with(kChildKeyMark)) return {};
  ByteReader in(key.substr(1));
  uint64_t parent = 0;
  return in.BigEndian64(&parent) && in.remaining() > 0 ? JobId(parent) : JobId();
}

}  // namespace holdfast
