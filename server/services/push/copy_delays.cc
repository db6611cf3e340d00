#include "server/services/push/copy_delays.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "server/engine/codec/sqs_delay.h"

namespace holdfast {
namespace {

constexpr int64_t kCopyDelayAgeMicrosMax = 1'000'000;
constexpr int64_t kCopyDelayWaitMicros = 500'000;

void ReadCopyDelay(const std::string& queue, const std::shared_ptr<PushLine>& line,
                   const CopyDelayParts& parts) {
  CopyDelay& known = line->copy_delay;
  const int64_t now = parts.loop->MonotonicMicros();
  known.next_read_micros = INT64_MAX;
  if (known.responds) known.awaited_until_micros = now + kCopyDelayWaitMicros;
  const auto store = [line, parts, now](std::optional<LogDuration> delay) {
    const int64_t end = parts.loop->MonotonicMicros();
    line->copy_delay = {.delay = delay.value_or(line->copy_delay.delay),
                        .responds = delay.has_value() && end - now < kCopyDelayWaitMicros,
                        .next_read_micros = end + kCopyDelayAgeMicrosMax};
    parts.on_read();
  };
  // Stale, because the queue's shard may have no quorum.
  parts.engine->Ask(QueueQuery{.queue = queue, .stale = true},
                    [loop = parts.loop, store](const QueueResult& found) {
                      std::optional<LogDuration> delay;
                      if (found.status.ok()) {
                        delay = LogDuration::Seconds(
                            found.queues.empty() ? 0 : SqsDelaySecondsOf(found.queues[0].options));
                      }
                      loop->Post([store, delay] { store(delay); });
                    });
}

}  // namespace

int64_t RefreshCopyDelays(const PushRoute& route, const CopyDelayParts& parts) {
  const int64_t now = parts.loop->MonotonicMicros();
  int64_t until = 0;
  for (size_t place = 0; place < route.lines.size(); ++place) {
    const std::string& queue = route.settings->subscribers[place].queue;
    const std::shared_ptr<PushLine>& line = route.lines[place];
    if (queue.empty()) continue;
    if (now >= line->copy_delay.next_read_micros) ReadCopyDelay(queue, line, parts);
    until = std::max(until, line->copy_delay.awaited_until_micros);
  }
  return until > now ? until : 0;
}

}  // namespace holdfast
