// The parts of random_commands.h that read and write text.

#include <cstdlib>
#include <string>
#include <utility>

#include "queue/testing/random_commands.h"
#include "queue/testing/text.h"

namespace holdfast {

std::string StreamText(const CommandStream& stream) {
  std::string text;
  LogTime now = kTestOrigin;
  for (const TimedCommand& timed : stream) {
    if (timed.now != now) text += "at " + TimeText(timed.now) + "\n";
    now = timed.now;
    text += CommandText(timed.command) + "\n";
  }
  return text;
}

std::pair<uint64_t, uint64_t> SeedRange(uint64_t default_count) {
  const char* const text = std::getenv("HOLDFAST_SEEDS");
  if (text == nullptr || *text == '\0') return {1, default_count};
  char* end = nullptr;
  const uint64_t first = std::strtoull(text, &end, 10);
  const bool is_range = end[0] == '.' && end[1] == '.';
  const uint64_t last = is_range ? std::strtoull(end + 2, nullptr, 10) : first;
  return {first, last};
}

}  // namespace holdfast
