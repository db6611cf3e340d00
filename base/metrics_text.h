// Writes metrics in the Prometheus text format, version 0.0.4.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_BASE_METRICS_TEXT_H_
#define HOLDFAST_BASE_METRICS_TEXT_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast {

inline constexpr char kMetricsContentType[] = "text/plain; version=0.0.4; charset=utf-8";

// The inclusive upper bounds of a histogram's buckets, in microseconds.
using BucketBounds = std::array<int64_t, 12>;
inline constexpr BucketBounds kLatencyBounds = {
    250, 500, 1000, 2500, 5000, 10'000, 25'000, 100'000, 250'000, 1'000'000, 2'500'000, 10'000'000};
inline constexpr BucketBounds kWaitBounds = {
    1000,       10'000,     100'000,     500'000,     1'000'000,     5'000'000,
    15'000'000, 60'000'000, 300'000'000, 900'000'000, 3'600'000'000, 21'600'000'000};

// Every use of one histogram must name the same bounds.
struct DurationHistogram {
  std::array<uint64_t, BucketBounds().size() + 1> counts = {};  // not cumulative
  double sum_seconds = 0;

  // A negative duration counts as 0.
  void Add(const BucketBounds& bounds, int64_t micros);
  DurationHistogram& operator+=(const DurationHistogram& other);
};

// name="value", escaped. Join several with commas.
std::string MetricLabel(const char* name, std::string_view value);

//   text.Gauge("holdfast_queues", "Queues that exist.").Value(3);
class MetricsText {
 public:
  // Each begins a family. Its samples must follow before the next family begins.
  MetricsText& Gauge(const char* name, const char* help) { return Begin("gauge", name, help); }
  MetricsText& Counter(const char* name, const char* help) { return Begin("counter", name, help); }
  MetricsText& Histogram(const char* name, const char* help) {
    return Begin("histogram", name, help);
  }

  void Value(uint64_t value, const std::string& labels = "");
  // Writes the duration in seconds.
  void Micros(int64_t micros, const std::string& labels = "");
  void Buckets(const BucketBounds& bounds, const DurationHistogram& histogram,
               const std::string& labels = "");

  std::string Take() { return std::move(text_); }

 private:
  MetricsText& Begin(const char* type, const char* name, const char* help);
  void Sample(const char* suffix, const std::string& labels, const absl::AlphaNum& value);

  const char* name_ = "";
  std::string text_;
};

}  // namespace holdfast

#endif  // HOLDFAST_BASE_METRICS_TEXT_H_
