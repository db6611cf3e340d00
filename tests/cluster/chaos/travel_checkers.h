// Checks jobs that travel through the outbox: chains, batches, dead letters and moved jobs.
//
// A *traveller* has a name, which it keeps in every queue. Nothing deletes it: a worker completes
// it into its next *step*, and no worker takes the last one. So a loss or a copy lasts, and shows
// in any later census. Only the members of batches end.
//
// A client may never learn the outcome of a call. So the checkers report only what is wrong under
// every possible outcome. Times are microseconds by the test's clock.
//
// Functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_CHECKERS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_CHECKERS_H_

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/support/checkers.h"

namespace holdfast::testing {

inline constexpr char kStepOnceRule[] = "every step exists once";
inline constexpr char kCompleteRepeatRule[] = "a repeated Complete gets the same answer";
inline constexpr char kOnePlaceRule[] = "a travelling job is in one place";
inline constexpr char kFollowUpOnceRule[] = "a batch's follow-up comes once";
inline constexpr char kFollowUpEarlyRule[] = "a batch's follow-up is not early";
inline constexpr char kBatchCountsRule[] = "a batch's counts are right";
inline constexpr char kMoveEndRule[] = "a move ends when its jobs have arrived";
inline constexpr char kOutboxEmptyRule[] = "the outbox becomes empty";
inline constexpr char kBackupCutRule[] = "a backup has each travelling job once";

// A name begins with its kind. That of a batch's follow-up goes on with the batch's name.
inline constexpr char kChainKind[] = "chain/";
inline constexpr char kLetterKind[] = "letter/";
inline constexpr char kMovedKind[] = "moved/";
inline constexpr char kMemberKind[] = "member/";
inline constexpr char kOnEndKind[] = "end/";
inline constexpr char kOnSuccessKind[] = "success/";

inline constexpr int kLastChainStep = 4;

struct TravelStep {
  std::string name;
  int number = 0;

  std::strong_ordering operator<=>(const TravelStep&) const = default;
};

// A call that would end a step for good, with all its repeats. Neither flag: nobody knows.
struct StepEnding {
  int64_t sent_micros = 0;  // before the first try
  bool was_accepted = false;
  bool was_refused = false;  // because the lease had ended
};

struct StepStory {
  std::set<uint64_t> job_ids = {};  // A redelivery has the same id.
  std::vector<StepEnding> endings = {};
};

struct MemberCounts {
  uint64_t total = 0;
  uint64_t done = 0;
  uint64_t failed = 0;
  uint64_t cancelled = 0;

  bool operator==(const MemberCounts&) const = default;
};

struct ReceivedFollowUp {
  int64_t micros = 0;
  MemberCounts counts = {};
};

struct BatchStory {
  // Each member's name fixes how it ends, and which members it adds. These include the added ones.
  std::vector<std::string> members = {};
  MemberCounts planned = {};
  bool is_cancelled = false;             // Then it has a member that only the cancel ends.
  int64_t last_call_micros = INT64_MAX;  // before the first try of the close, or else the cancel
  bool is_certain = false;               // all its producer's calls were acknowledged
  std::vector<ReceivedFollowUp> follow_ups = {};
};

struct TravelHistory {
  // Chains, letters and moved jobs: when the enqueue was acknowledged. INT64_MAX: it was not.
  std::map<std::string, int64_t> started_micros;
  std::map<TravelStep, StepStory> steps;
  std::map<std::string, BatchStory> batches;
};

// What a cluster holds while nothing is on its way.
struct TravelCensus {
  struct Job {
    TravelStep step;
    uint64_t id = 0;
    std::string queue = {};
    std::string batch = {};  // that waits for it
    bool is_buried = false;
  };
  struct Batch {
    bool has_ended = false;
    MemberCounts counts = {};
  };
  std::vector<Job> jobs;
  std::map<std::string, Batch> batches;
};

// Checks that no traveller is there twice, that all which started before `since_micros` are there,
// and that batches agree with their members and follow-ups. This holds for any backup, too.
std::vector<Violation> CheckTravelPlaces(const TravelHistory& history, const TravelCensus& census,
                                         int64_t since_micros);

// Checks that and the whole history. REQUIRES: the workers have had time to finish.
std::vector<Violation> CheckFinishedTravels(const TravelHistory& history,
                                            const TravelCensus& census);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_CHECKERS_H_
