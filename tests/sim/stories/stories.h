// The promises of revisions, forgotten dedup keys, late leases, chains of dead letters and renewing
// moves, each as a story (story.h).

#ifndef HOLDFAST_TESTS_SIM_STORIES_STORIES_H_
#define HOLDFAST_TESTS_SIM_STORIES_STORIES_H_

#include <cstdint>

#include "tests/sim/stories/story.h"

namespace holdfast::sim {

// Adds the steps of one story. Consecutive numbers go through all kinds.
void WriteStory(uint64_t number, Story* story);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_STORIES_STORIES_H_
