// Outcomes as bytes: stored with remembered requests. Layout: FORMAT.md, "Outcome".
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_OUTCOME_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_OUTCOME_CODEC_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"

namespace holdfast {

inline constexpr OutcomeCode kLastOutcomeCode = OutcomeCode::kRequestIdReused;
// A Complete has an item for its lease, and one for each follow-up.
inline constexpr size_t kOutcomeItemsMax = 1 + kFollowUpsMax;

// REQUIRES: at most kOutcomeItemsMax items and kItemsPerCommandMax grants.
void AppendOutcome(std::string* out, const Outcome& outcome);

// DataLoss if the bytes are not exactly one outcome.
absl::StatusOr<Outcome> DecodeOutcome(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_OUTCOME_CODEC_H_
