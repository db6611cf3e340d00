#include "server/engine/codec/field_codec.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/check.h"
#include "queue/model/labels.h"
#include "queue/model/option_table.h"

namespace holdfast::field_codec {
namespace {

// One too many is enough for the machine to refuse them.
constexpr size_t kEncodedLabelsMax = kLabelsMax + 1;

void PutLabels(std::string* out, const QueueLabels& labels) {
  size_t left = std::min(labels.map().size(), kEncodedLabelsMax);
  Put(out, left);
  for (const auto& [key, value] : labels.map()) {
    if (left-- == 0) break;
    PutBytes(out, key);
    PutBytes(out, value);
  }
}

// The keys must rise, so that labels have one encoding. Their bounds are the machine's to judge.
bool ReadLabels(ByteReader* in, QueueLabels* labels) {
  uint64_t count = 0;
  if (!ReadCount(in, kEncodedLabelsMax, 2, &count)) return false;
  QueueLabels::Map map;
  for (; count > 0; --count) {
    std::string_view key;
    std::string_view value;
    if (!in->Bytes(&key) || !in->Bytes(&value)) return false;
    if (!map.empty() && key <= map.rbegin()->first) return false;
    map.emplace_hint(map.end(), key, value);
  }
  *labels = QueueLabels(std::move(map));
  return true;
}

template <class Value>
void PutOptionValue(std::string* out, const Value& value) {
  if constexpr (std::is_same_v<Value, CancelMode>) {
    PutFixed8(out, StoredCancelMode(static_cast<uint8_t>(value)));
  } else if constexpr (std::is_enum_v<Value>) {
    PutEnum(out, value);
  } else if constexpr (std::is_same_v<Value, bool>) {
    PutFixed8(out, value ? 1 : 0);
  } else if constexpr (std::is_same_v<Value, std::string>) {
    PutBytes(out, value);
  } else if constexpr (std::is_same_v<Value, RetryPolicy>) {
    PutRetry(out, value);
  } else if constexpr (std::is_same_v<Value, RateLimit>) {
    PutEach(out, value.jobs, value.burst, value.period);
  } else if constexpr (std::is_same_v<Value, QueueLabels>) {
    PutLabels(out, value);
  } else {
    Put(out, value);
  }
}

template <class Value>
bool ReadOptionValue(ByteReader* in, const OptionRange<Value>& range, Value* value) {
  if constexpr (std::is_enum_v<Value>) {
    if (!ReadEnum(in, static_cast<Value>(range.size() - 1), value)) return false;
    if constexpr (std::is_same_v<Value, CancelMode>) {
      *value = static_cast<CancelMode>(StoredCancelMode(static_cast<uint8_t>(*value)));
    }
    return true;
  } else if constexpr (std::is_same_v<Value, bool>) {
    uint8_t byte = 0;
    if (!ReadFlags(in, 1, &byte)) return false;
    *value = byte != 0;
    return true;
  } else if constexpr (std::is_same_v<Value, std::string>) {
    std::string_view text;
    if (!in->Bytes(&text)) return false;
    *value = text;
    return true;
  } else if constexpr (std::is_same_v<Value, RetryPolicy>) {
    return ReadRetry(in, value);
  } else if constexpr (std::is_same_v<Value, RateLimit>) {
    return ReadEach(in, &value->jobs, &value->burst, &value->period);
  } else if constexpr (std::is_same_v<Value, QueueLabels>) {
    return ReadLabels(in, value);
  } else {
    return Read(in, value);
  }
}

}  // namespace

void PutRetry(std::string* out, const RetryPolicy& retry) {
  Put(out, uint64_t{retry.max_attempts});
  Put(out, retry.backoff_min);
  Put(out, retry.backoff_max);
  Put(out, uint64_t{retry.multiplier_percent});
}

bool ReadRetry(ByteReader* in, RetryPolicy* retry) {
  return Read(in, &retry->max_attempts) && Read(in, &retry->backoff_min) &&
         Read(in, &retry->backoff_max) && Read(in, &retry->multiplier_percent);
}

void PutOptions(std::string* out, const QueueOptions& options, uint32_t fields) {
  CHECK_EQ(fields & ~kAllQueueOptionFields, 0u);
  ForEachOption(fields, [&](const auto& option) { PutOptionValue(out, option.Of(options)); });
}

bool ReadOptions(ByteReader* in, uint32_t fields, QueueOptions* options) {
  bool ok = (fields & ~kAllQueueOptionFields) == 0;
  ForEachOption(fields, [&](const auto& option) {
    ok = ok && ReadOptionValue(in, option.range, option.In(options));
  });
  return ok;
}

void PutFailureText(std::string* out, const FailureText& text) {
  CHECK(text.fits());
  for (const std::string_view part : {text.type, text.message, text.stack, text.worker}) {
    PutBytes(out, part);
  }
}

bool ReadFailureText(ByteReader* in, FailureText* text) {
  return in->Bytes(&text->type) && in->Bytes(&text->message) && in->Bytes(&text->stack) &&
         in->Bytes(&text->worker) && text->fits();
}

void PutSettings(std::string* out, const Settings& settings) {
  Put(out, settings.requests_max);
  Put(out, settings.sessions_max);
  Put(out, settings.session_outcomes_max);
  Put(out, settings.queues_max);
  Put(out, settings.idle_queue_linger);
}

bool ReadSettings(ByteReader* in, Settings* settings) {
  return Read(in, &settings->requests_max) && Read(in, &settings->sessions_max) &&
         Read(in, &settings->session_outcomes_max) && Read(in, &settings->queues_max) &&
         Read(in, &settings->idle_queue_linger);
}

}  // namespace holdfast::field_codec
