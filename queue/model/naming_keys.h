// Dedup keys without a scope (DedupScope::kNaming), which name their unfinished jobs.
//
// The newest job holds the key's entry, as it would a unique key, but also while it is buried. The
// entry stops duplicates only until its `window_end`. If the job leaves before that, a plain entry
// stays for the rest of the window.
//
// When a newer job takes the key, an unfinished one gets an *alias*: an entry under one of a few
// keys that are derived from the real one. So every job holds one entry, and can end without
// another row being read.
//
// From kLevelOfLiveKeys on, such a key stands for work that will run or has run (KeyNote):
//
//   - A job that is cancelled, purged or deleted by its ttl frees the key if it has never been
//     handed out (Job::reserves is 0). Otherwise its window stays, with `was_cancelled`. So does
//     that of a cancelled job whose lease continues. Every other end keeps the window as it is.
//   - If the job leaves its queue in any way other than done, its window gets `left_unfinished`.
//     A strict batch counts a duplicate of that job as failed (batch_record.h).
//   - After its window, a ready or delayed job without a ttl that has never been handed
//     out still stops a job with the same ContentOf that is due at most kSameDueSlack earlier. Both
//     jobs need OnRepeat::kKeep, and neither may be a tick or an edit, begin buried or have its own
//     window. The queue must have had at least the default window at both enqueues, and must not
//     have forgotten the key. The content of a pending job is its payload_digest.
//   - A job that is done passes the key to its follow-up in the same queue, unless that joins its
//     batch, has DedupScope::kWindow, or has the same content and no delay.
//
// Bounds: kAliasesMax aliases for each key. For one more, the oldest job loses its name.
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_NAMING_KEYS_H_
#define HOLDFAST_QUEUE_MODEL_NAMING_KEYS_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "base/types.h"

namespace holdfast {

// A delay counts from the log time of its command. So two jobs for the same moment differ by the
// latencies of their enqueues.
inline constexpr LogDuration kSameDueSlack = LogDuration::Seconds(5);

inline constexpr size_t kAliasesMax = 7;
// No user's key has this byte, because it is not UTF-8.
inline constexpr char kAliasMark = '\xfe';
inline constexpr size_t kAliasPrefixBytes = 2;

// REQUIRES: number < kAliasesMax. The numbers say nothing about the order of the jobs.
inline std::string AliasOfKey(std::string_view key, size_t number) {
  std::string alias = {kAliasMark, static_cast<char>(number)};
  alias.append(key);
  return alias;
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_NAMING_KEYS_H_
