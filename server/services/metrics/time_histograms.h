// Arithmetic on the histograms of wait and run times.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_TIME_HISTOGRAMS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_TIME_HISTOGRAMS_H_

#include "base/metrics_text.h"
#include "queue/model/job_times.h"

namespace holdfast {

// What was counted between two readings, of which either may be nullptr. If a count has fallen, the
// replica has started again, and all of `now` is new.
JobTimes TimesSince(const JobTimes* before, const JobTimes* now);

// Interpolates within a bucket, as Prometheus does. -1 if the histogram is empty.
// REQUIRES: 0 < quantile <= 1.
float QuantileSeconds(const TimeHistogram& histogram, double quantile);

// The same counts by kWaitBounds.
DurationHistogram ByWaitBounds(const TimeHistogram& histogram);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_TIME_HISTOGRAMS_H_
