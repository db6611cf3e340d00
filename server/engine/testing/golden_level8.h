// The fixed values whose bytes feature level 8 adds, for codec/golden_test.cc. Testonly.

#ifndef HOLDFAST_SERVER_ENGINE_TESTING_GOLDEN_LEVEL8_H_
#define HOLDFAST_SERVER_ENGINE_TESTING_GOLDEN_LEVEL8_H_

#include "queue/model/job.h"
#include "server/engine/testing/golden_level7.h"

namespace holdfast {

GoldenLines GoldenLevel8Commands();
// The rows of jobs are variations of `plain`.
GoldenLines GoldenLevel8Rows(const Job& plain);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_TESTING_GOLDEN_LEVEL8_H_
