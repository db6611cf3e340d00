#include "server/engine/routing/router_gathering.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace holdfast {
namespace {

bool IsCertainlyNotDone(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsResourceExhausted(status) ||
         absl::IsInvalidArgument(status);
}

}  // namespace

Gathering::Gathering(size_t parts, size_t items, ExecuteDone done)
    : left_(parts), done_(std::move(done)) {
  CHECK_GT(parts, 0u);
  result_.outcome.items.resize(items);
  result_.times.resize(items);
}

void Gathering::Add(const std::vector<size_t>& places, const ExecuteResult& part) {
  ExecuteResult whole;
  {
    absl::MutexLock lock(&mutex_);
    AddStatus(part);
    Outcome& all = result_.outcome;
    all.number.AddJobs(part.outcome.number.jobs());
    all.replayed |= part.outcome.replayed;
    if (part.outcome.code != OutcomeCode::kOk) all.code = part.outcome.code;
    for (const CommandWarning& warning : part.outcome.warnings) {
      if (std::ranges::count(all.warnings, warning.cause, &CommandWarning::cause) == 0) {
        all.warnings.push_back(warning);
      }
    }
    if (part.status.ok()) AddItems(places, part);
    if (--left_ > 0) return;
    if (some_done_ && IsCertainlyNotDone(result_.status)) {
      result_.status = absl::UnknownError(
          absl::StrCat("only a part of the request was done: ", result_.status.message()));
      result_.retry_after = absl::ZeroDuration();
    }
    whole = std::move(result_);
  }
  std::move(done_)(std::move(whole));
}

// A failure that leaves the outcome open counts more than one that does not.
void Gathering::AddStatus(const ExecuteResult& part) {
  some_done_ |= part.status.ok();
  const bool counts_more = result_.status.ok() ||
                           (IsCertainlyNotDone(result_.status) && !IsCertainlyNotDone(part.status));
  if (part.status.ok() || !counts_more) return;
  result_.status = part.status;
  result_.retry_after = part.retry_after;
}

void Gathering::AddItems(const std::vector<size_t>& places, const ExecuteResult& part) {
  const auto& items = part.outcome.items;
  // Without items the part was refused as a whole. Another number of them is the remembered answer
  // to a request for other items: the client has used its id again.
  const bool refused = items.empty() && part.outcome.code != OutcomeCode::kOk;
  const OutcomeCode code = refused ? part.outcome.code : OutcomeCode::kInvalidArgument;
  for (size_t i = 0; i < places.size(); ++i) {
    ItemOutcome& item = result_.outcome.items[places[i]];
    if (items.size() == places.size()) {
      item = items[i];
    } else {
      item.code = code;
    }
    result_.times[places[i]] = part.now;
  }
}

}  // namespace holdfast
