// Gives a running queue the push settings that it has in a backup, through the public API.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_CLI_BACKUP_PUSH_RESTORER_H_
#define HOLDFAST_CLI_BACKUP_PUSH_RESTORER_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/client.h"
#include "queue/model/records.h"
#include "server/services/backup/restored_push.h"

namespace holdfast {

// Errors of all methods: those of the calls; DATA_LOSS for malformed settings.
class PushRestorer {
 public:
  PushRestorer(Client* client, RestoredPushes pushes) : client_(client), pushes_(pushes) {}

  // Whether the cluster would take the queue's settings. Changes nothing.
  // REQUIRES, here and below: the queue pushes.
  absl::Status Check(const QueueRecord& queue) const;
  // Pauses the queue first, if that is necessary.
  absl::Status Restore(const QueueRecord& queue);

  const std::vector<std::string>& paused_queues() const { return paused_queues_; }

 private:
  Client* const client_;
  const RestoredPushes pushes_;
  std::vector<std::string> paused_queues_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_PUSH_RESTORER_H_
