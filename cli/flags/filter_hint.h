// A hint for users who mix up a failure group and a job's group.

#ifndef HOLDFAST_CLI_FLAGS_FILTER_HINT_H_
#define HOLDFAST_CLI_FLAGS_FILTER_HINT_H_

#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

// Writes a line to stderr if group=ID seems to name a job's group.
void HintAtGroupFilter(const v1::JobFilter& filter);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_FILTER_HINT_H_
