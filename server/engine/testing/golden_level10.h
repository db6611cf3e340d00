// The fixed values whose bytes feature level 10 adds, for codec/golden_test.cc. Testonly.

#ifndef HOLDFAST_SERVER_ENGINE_TESTING_GOLDEN_LEVEL10_H_
#define HOLDFAST_SERVER_ENGINE_TESTING_GOLDEN_LEVEL10_H_

#include "queue/model/job.h"
#include "server/engine/testing/golden_level7.h"

namespace holdfast {

GoldenLines GoldenLevel10Commands();
// The row of a job is a variation of `plain`.
GoldenLines GoldenLevel10Rows(const Job& plain);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_TESTING_GOLDEN_LEVEL10_H_
