// Records, results, progress, notes and news as readable text (see text.h).
//
// Thread-safety: as text.h.

#ifndef HOLDFAST_QUEUE_TESTING_HISTORY_TEXT_H_
#define HOLDFAST_QUEUE_TESTING_HISTORY_TEXT_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/job_news.h"
#include "queue/model/job_note.h"
#include "queue/testing/command_words.h"
#include "queue/testing/history_state.h"
#include "queue/testing/text.h"

namespace holdfast {

const char* EndingText(Ending ending);
// A line for each history, followed by its records.
std::string RecordsText(const HistoryState& state, Detail detail);
// One line each.
std::string NotesText(const std::map<JobId, JobNote>& notes);
// A line for each step: its job, number, time and bytes.
std::string StepsText(const HistoryState& state);
// One line each, sorted by job. The news of one job stays in order.
std::string NewsText(std::vector<JobNews> news);

// " result=KIND:VALUE/KIND:VALUE...", or nothing.
std::string ResultWords(const std::vector<ResultView>& results);
std::vector<ResultView> ReadResultWords(CommandWords* words);
// " progress=MILLIONTHS:TEXT", or nothing.
std::string ProgressWords(const std::optional<ProgressView>& progress);
std::optional<ProgressView> ReadProgressWords(CommandWords* words);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_HISTORY_TEXT_H_
