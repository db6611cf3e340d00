// The metrics of this process, under the names that Prometheus's client libraries use.
//
// Thread-safety: thread-safe. Reads /proc, and leaves out what it cannot read.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_PROCESS_METRICS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_PROCESS_METRICS_H_

#include "base/metrics_text.h"

namespace holdfast {

void WriteProcessMetrics(MetricsText* text);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_PROCESS_METRICS_H_
