// The fixed values whose bytes feature level 7 adds, for codec/golden_test.cc. Testonly.

#ifndef HOLDFAST_SERVER_ENGINE_TESTING_GOLDEN_LEVEL7_H_
#define HOLDFAST_SERVER_ENGINE_TESTING_GOLDEN_LEVEL7_H_

#include <string>
#include <utility>
#include <vector>

#include "queue/model/job.h"

namespace holdfast {

// Names and bytes.
using GoldenLines = std::vector<std::pair<std::string, std::string>>;

GoldenLines GoldenLevel7Commands();
// The rows of jobs are variations of `plain`.
GoldenLines GoldenLevel7Rows(const Job& plain);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_TESTING_GOLDEN_LEVEL7_H_
