// Makes a repeated request harmless: it gets the answer that it got before.
//
// A request names a session and its number there, or carries an id that is unique by itself. That
// id may name a series of requests, or be in a slot. The answer "nothing is ready" is not kept, so
// such a request is tried again. Nor is "the queue has changed" kept for an id, which may return
// with a new revision.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_ANSWERED_REQUESTS_H_
#define HOLDFAST_QUEUE_TABLES_ANSWERED_REQUESTS_H_

#include <cstddef>
#include <optional>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "queue/model/outcome.h"
#include "queue/tables/request_memory.h"
#include "queue/tables/session_table.h"

namespace holdfast {

class AnsweredRequests {
 public:
  // The answer of a request that must not be carried out: the earlier one, or a refusal because the
  // session has ended or there is no room to keep an answer. Nothing: carry it out, then Keep().
  // `share` counts only for a unique id; with 0, a full table refuses every request.
  std::optional<Outcome> Answer(const RequestIdentity& request, RequestShare share, LogTime now,
                                const Settings& settings, FeatureLevel level = kNewestLevel) {
    if (request.has_session()) return AnswerInSession(request, now, settings);
    if (request.has_digest()) return AnswerUnique(request, share, now, settings, level);
    return std::nullopt;
  }
  // `content`: as in RequestRow.
  void Keep(const RequestIdentity& request, RequestShare share, const Outcome& outcome, LogTime now,
            uint64_t content = 0) {
    if (outcome.code == OutcomeCode::kNothingReady) return;
    if (request.has_session()) {
      KeepInSession(request, outcome, now);
    } else if (request.has_digest()) {
      KeepUnique(request, share, outcome, now, content);
    }
  }

  // True if the request must not be carried out. Changes nothing, and may be false where Answer()
  // refuses for want of room.
  bool HasAnswer(const RequestIdentity& request, LogTime now, const Settings& settings) const;
  // True if the answer to this unique id is kept, or a later one of its series or slot. False for
  // a session's requests.
  bool Remembers(const RequestIdentity& request, LogTime now) const;

  // Drops at most `limit` answers and sessions that have ended; returns how many.
  size_t Collect(LogTime now, size_t limit);
  // When the next answer or session ends; Never() if none.
  LogTime Earliest() const;

  SessionTable& sessions() { return sessions_; }
  const SessionTable& sessions() const { return sessions_; }
  RequestMemory& unique() { return unique_; }
  const RequestMemory& unique() const { return unique_; }

 private:
  std::optional<Outcome> AnswerInSession(const RequestIdentity& request, LogTime now,
                                         const Settings& settings);
  std::optional<Outcome> AnswerUnique(const RequestIdentity& request, RequestShare share,
                                      LogTime now, const Settings& settings, FeatureLevel level);
  std::optional<Outcome> AnswerInSlot(const RequestSlot& slot, LogTime now) const;
  void KeepInSlot(const RequestIdentity& request, RequestShare share, const Outcome& outcome,
                  LogTime now);
  void KeepInSession(const RequestIdentity& request, const Outcome& outcome, LogTime now);
  void KeepUnique(const RequestIdentity& request, RequestShare share, const Outcome& outcome,
                  LogTime now, uint64_t content);

  SessionTable sessions_;
  RequestMemory unique_;  // requests with an id that is unique by itself
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_ANSWERED_REQUESTS_H_
