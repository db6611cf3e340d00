#include "queue/model/command.h"

#include <xxhash.h>

namespace holdfast {
namespace {

bool IsNameByte(char c) {
  if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9')) return true;
  return std::string_view("-+/;.$_()").find(c) != std::string_view::npos;
}

}  // namespace

bool IsValidQueueName(std::string_view name) {
  if (name.empty() || name.size() > kQueueNameBytesMax || name.front() == '-') return false;
  for (const char c : name) {
    if (!IsNameByte(c)) return false;
  }
  return true;
}

ShardId ShardOfQueue(std::string_view queue, uint32_t shards) {
  return ShardId(static_cast<uint32_t>(XXH3_64bits(queue.data(), queue.size()) % shards));
}

bool IsInScope(std::string_view queue, std::string_view scope) {
  if (scope.empty()) return true;
  for (size_t begin = 0; begin < scope.size();) {
    const std::string_view pattern = scope.substr(begin, scope.find(',', begin) - begin);
    if (pattern == queue) return true;
    if (pattern.ends_with('*') && queue.starts_with(pattern.substr(0, pattern.size() - 1)))
      return true;
    begin += pattern.size() + 1;
  }
  return false;
}

}  // namespace holdfast
