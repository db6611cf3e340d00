// Adds results, progress and what asks for records to the commands of a random stream. Times and
// limits are small, so that records expire and are trimmed. A few values are invalid.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TESTING_RANDOM_HISTORY_H_
#define HOLDFAST_QUEUE_TESTING_RANDOM_HISTORY_H_

#include <cstdint>
#include <string_view>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/model/job_note.h"
#include "queue/model/option_table.h"
#include "queue/model/queue_options.h"

namespace holdfast {

class RandomHistory {
 public:
  static constexpr uint32_t kOptionFields = kFieldOf<&QueueOptions::keep_finished> |
                                            kFieldOf<&QueueOptions::keep_finished_max_jobs> |
                                            kFieldOf<&QueueOptions::keep_finished_max_bytes>;

  // `prng` must outlive this.
  explicit RandomHistory(Prng* prng) : prng_(*prng) {}

  void AddTo(JobSpec* spec);
  // Leaves the jobs of the command as they are.
  CommandBody AddedTo(CommandBody body);

 private:
  void AddTo(DeleteCommand* command);
  void AddTo(QueueOptions* options);
  uint32_t KeepSeconds();
  // May be empty.
  std::string_view Word();
  ResultView Result();

  Prng& prng_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_RANDOM_HISTORY_H_
