#include "base/metrics_text.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"

namespace holdfast {

void DurationHistogram::Add(const BucketBounds& bounds, int64_t micros) {
  ++counts[static_cast<size_t>(std::lower_bound(bounds.begin(), bounds.end(), micros) -
                               bounds.begin())];
  if (micros > 0) sum_seconds += static_cast<double>(micros) / 1e6;
}

DurationHistogram& DurationHistogram::operator+=(const DurationHistogram& other) {
  for (size_t i = 0; i < counts.size(); ++i) counts[i] += other.counts[i];
  sum_seconds += other.sum_seconds;
  return *this;
}

std::string MetricLabel(const char* name, std::string_view value) {
  return absl::StrCat(
      name, "=\"",
      absl::StrReplaceAll(std::string(value), {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}}),
      "\"");
}

MetricsText& MetricsText::Begin(const char* type, const char* name, const char* help) {
  name_ = name;
  absl::StrAppend(&text_, "# HELP ", name, " ", help, "\n# TYPE ", name, " ", type, "\n");
  return *this;
}

void MetricsText::Sample(const char* suffix, const std::string& labels,
                         const absl::AlphaNum& value) {
  absl::StrAppend(&text_, name_, suffix, labels.empty() ? "" : "{", labels,
                  labels.empty() ? " " : "} ", value, "\n");
}

void MetricsText::Value(uint64_t value, const std::string& labels) { Sample("", labels, value); }

void MetricsText::Micros(int64_t micros, const std::string& labels) {
  Sample("", labels, absl::StrFormat("%.6f", static_cast<double>(micros) / 1e6));
}

void MetricsText::Buckets(const BucketBounds& bounds, const DurationHistogram& histogram,
                          const std::string& labels) {
  const std::string prefix = absl::StrCat(labels, labels.empty() ? "" : ",", "le=\"");
  uint64_t count = 0;
  for (size_t i = 0; i < bounds.size(); ++i) {
    count += histogram.counts[i];
    Sample("_bucket", absl::StrCat(prefix, static_cast<double>(bounds[i]) / 1e6, "\""), count);
  }
  count += histogram.counts.back();
  Sample("_bucket", prefix + "+Inf\"", count);
  Sample("_sum", labels, absl::StrFormat("%.6f", histogram.sum_seconds));
  Sample("_count", labels, count);
}

}  // namespace holdfast
