#include "queue/testing/history_text.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "queue/testing/text.h"

namespace holdfast {
namespace {

constexpr std::array kResultKindWords = {"none", "bytes", "text", "json", "lost"};

std::string ResultText(const ResultView& result) {
  return std::string(result.only_for_parent ? "^" : "") +
         kResultKindWords.at(static_cast<size_t>(result.kind)) +
         (result.value.empty() ? "" : ":" + std::string(result.value));
}

// QUEUE:JOBS:FIRST:LAST for each.
std::string SpanWords(const std::vector<FollowUpSpan>& spans) {
  std::string text;
  for (const FollowUpSpan& span : spans) {
    text += (text.empty() ? " follow_ups=" : "/") + span.queue + ":" + std::to_string(span.jobs) +
            ":" + std::to_string(span.first.value()) + ":" + std::to_string(span.last.value());
  }
  return text;
}

std::string NoteWords(const JobNote& note) {
  return WordIf(note.is_progress(), "time", TimeText(note.time)) +
         WordIf(note.millionths != 0, "millionths", std::to_string(note.millionths)) +
         WordIf(note.result != ResultKind::kNone, "result", ResultText({.kind = note.result})) +
         WordIf(!note.value.empty(), "value", note.value) +
         WordIf(!note.worker.empty(), "by", note.worker) +
         WordIf(!note.target.empty(), "target", note.target) +
         WordIf(!note.group.empty(), "group", note.group) +
         WordIf(!note.batch.empty(), "batch", note.batch) +
         WordIf(!note.statuses.empty(), "statuses", note.statuses) + SpanWords(note.follow_ups) +
         WordIf(note.successor != JobId(), "successor", std::to_string(note.successor.value()));
}

}  // namespace

const char* EndingText(Ending ending) {
  static constexpr std::array kWords = {"none",  "done",     "cancelled", "expired", "letter",
                                        "moved", "replaced", "purged",    "unknown", "failed"};
  return kWords.at(static_cast<size_t>(ending));
}

std::string RecordsText(const HistoryState& state, Detail detail) {
  std::string text;
  for (const auto& [queue, records] : state.records) {
    text += "history of " + queue + "\n";
    for (const auto& [id, record] : records) text += "  " + JobText(record, detail) + "\n";
  }
  return text;
}

std::string NotesText(const std::map<JobId, JobNote>& notes) {
  std::string text;
  for (const auto& [id, note] : notes) text += std::to_string(id.value()) + NoteWords(note) + "\n";
  return text;
}

std::string StepsText(const HistoryState& state) {
  std::string text;
  for (const auto& [place, row] : state.steps) {
    text += std::to_string(place.first.value()) + " " + std::to_string(place.second) + " " +
            TimeText(row.time) + " " + row.step + "\n";
  }
  return text;
}

std::string NewsText(std::vector<JobNews> news) {
  static constexpr std::array kKinds = {" progress", " buried", " left"};
  std::ranges::stable_sort(news, {}, &JobNews::job);
  std::string text;
  for (const JobNews& one : news) {
    text += std::to_string(one.job.value()) + kKinds.at(static_cast<size_t>(one.kind)) +
            WordIf(one.ending != Ending::kNone, "ending", EndingText(one.ending)) +
            WordIf(one.successor != JobId(), "successor", std::to_string(one.successor.value())) +
            "\n";
  }
  return text;
}

std::string ResultWords(const std::vector<ResultView>& results) {
  std::string text;
  for (const ResultView& result : results) {
    text += (text.empty() ? " result=" : "/") + ResultText(result);
  }
  return text;
}

std::vector<ResultView> ReadResultWords(CommandWords* words) {
  std::vector<ResultView> results;
  for (const std::string& text : SplitWords(words->Named("result").value_or(""), '/')) {
    const bool only_for_parent = text.starts_with('^');
    std::vector<std::string> parts = SplitWords(text.substr(only_for_parent ? 1 : 0), ':');
    parts.resize(2);
    const auto* const kind = std::ranges::find(kResultKindWords, parts[0]);
    if (kind == kResultKindWords.end()) words->Fail("not a result: " + text);
    results.push_back({static_cast<ResultKind>(kind - kResultKindWords.begin()), Intern(parts[1]),
                       only_for_parent});
  }
  return results;
}

std::string ProgressWords(const std::optional<ProgressView>& progress) {
  if (!progress.has_value()) return "";
  return " progress=" + std::to_string(progress->millionths) + ":" + std::string(progress->text);
}

std::optional<ProgressView> ReadProgressWords(CommandWords* words) {
  const std::optional<std::string> text = words->Named("progress");
  if (!text.has_value()) return std::nullopt;
  std::vector<std::string> parts = SplitWords(*text, ':');
  parts.resize(2);
  return ProgressView{static_cast<uint32_t>(words->ToNumber(parts[0])), Intern(parts[1])};
}

}  // namespace holdfast
