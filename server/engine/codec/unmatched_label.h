// What a push queue does with a job that matches no subscriber. It is stored in a label, because
// every feature level that has filters must be able to store it.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_UNMATCHED_LABEL_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_UNMATCHED_LABEL_H_

#include <cstring>

#include "queue/model/labels.h"
#include "queue/model/queue_options.h"

namespace holdfast {

inline constexpr char kUnmatchedLabel[] = "holdfast:push:unmatched";
inline constexpr char kKeepUnmatched[] = "keep";
inline constexpr char kDropUnmatched[] = "drop";

// True if such a job is buried, and false if it is done. A misspelled value keeps the jobs, and so
// does a queue that has no room for the label.
inline bool KeepsUnmatchedJobs(const QueueOptions& options) {
  const QueueLabels& labels = options.labels;
  if (labels.empty()) return false;
  if (const auto value = labels.Find(kUnmatchedLabel)) return *value != kDropUnmatched;
  return labels.map().size() == kLabelsMax ||
         labels.bytes() + std::strlen(kUnmatchedLabel) + std::strlen(kKeepUnmatched) >
             kLabelBytesMax;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_UNMATCHED_LABEL_H_
