// Workers' results, names and progress to commands, and jobs' notes to messages.
//
// Thread-safety: functions without state. Ownership: views point into the arguments.

#ifndef HOLDFAST_SERVER_API_MESSAGE_NOTE_H_
#define HOLDFAST_SERVER_API_MESSAGE_NOTE_H_

#include <cstddef>
#include <string_view>

#include "base/types.h"
#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/job_note.h"
#include "server/api/failure.h"

namespace holdfast {

// A value above the limit is lost, because a result must never fail the job.
ResultView ToResultView(const v1::WorkResult& result);
ResultView ToResultView(std::string_view bytes);
// Stands for a value above the limit.
ResultView OversizedResultView();
// Cut to the limit. REQUIRES: `name` is UTF-8.
std::string_view ToWorkerName(std::string_view name);
Violation CheckProgress(const v1::JobProgress& progress, ProgressView* out);

// With at most `bytes_max` bytes of the value.
void FillWorkResult(const ResultView& result, size_t bytes_max, v1::WorkResult* out);
// `shift`: WallShift::Now(). REQUIRES: note.is_progress().
void FillJobProgress(const JobNote& note, LogDuration shift, v1::JobProgress* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_NOTE_H_
