#include "server/api/message_note.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "server/api/message_failure.h"
#include "server/api/message_job.h"
#include "server/engine/engine.h"

namespace holdfast {

static_assert(v1::RESULT_FORMAT_BYTES == static_cast<int>(ResultKind::kBytes));
static_assert(v1::RESULT_FORMAT_TEXT == static_cast<int>(ResultKind::kText));
static_assert(v1::RESULT_FORMAT_JSON == static_cast<int>(ResultKind::kJson));
static_assert(v1::RESULT_FORMAT_LOST == static_cast<int>(ResultKind::kLost));

ResultView ToResultView(std::string_view bytes) {
  if (bytes.size() <= kResultBytesMax) return {.kind = ResultKind::kBytes, .value = bytes};
  return OversizedResultView();
}

ResultView OversizedResultView() {
  static_assert(kResultBytesMax == 256 << 10);
  return {.kind = ResultKind::kLost, .value = "the result is larger than the limit of 256 KiB"};
}

ResultView ToResultView(const v1::WorkResult& result) {
  const v1::ResultFormat format = result.format();
  if (format == v1::RESULT_FORMAT_NONE) return {};
  if (result.value().size() > kResultBytesMax) return ToResultView(result.value());
  const bool is_known = format >= v1::RESULT_FORMAT_BYTES && format <= v1::RESULT_FORMAT_LOST;
  return {.kind = is_known ? static_cast<ResultKind>(format) : ResultKind::kBytes,
          .value = result.value()};
}

std::string_view ToWorkerName(std::string_view name) {
  return WholeCharacters(name, kWorkerNameBytesMax);
}

Violation CheckProgress(const v1::JobProgress& progress, ProgressView* out) {
  out->text = WholeCharacters(progress.text(), kProgressTextBytesMax);
  if (!progress.has_fraction()) return nullptr;
  const double fraction = progress.fraction();
  if (std::isnan(fraction) || fraction < 0 || fraction > 1) {
    return MakeViolation("progress.fraction", absl::StrCat(fraction, " is outside of 0..1"));
  }
  out->millionths = static_cast<uint32_t>(std::lround(fraction * kWholeProgress));
  return nullptr;
}

void FillWorkResult(const ResultView& result, size_t bytes_max, v1::WorkResult* out) {
  const size_t bytes = std::min(result.value.size(), bytes_max);
  out->set_value(result.value.data(), bytes);
  out->set_format(static_cast<v1::ResultFormat>(result.kind));
  out->set_omitted_bytes(static_cast<uint32_t>(result.value.size() - bytes));
}

void FillJobProgress(const JobNote& note, LogDuration shift, v1::JobProgress* out) {
  const ProgressView progress = note.as_progress();
  if (progress.millionths != kNoFraction) {
    out->set_fraction(static_cast<double>(progress.millionths) / kWholeProgress);
  }
  out->set_text(progress.text.data(), progress.text.size());
  FillTime(note.time, shift, out->mutable_time());
  out->set_version(ProgressVersionOf(note));
}

}  // namespace holdfast
