#include "server/services/jobs/key_delete.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/model/outcome.h"
#include "server/api/message_key.h"
#include "server/api/request_identity.h"
#include "server/engine/hand_out.h"

namespace holdfast {
namespace {

struct KeyDelete {
  Engine* engine = nullptr;
  KeyRequest request = {};
  Command command = {};
  ExecuteDone done = nullptr;
  ClientKey client = {};
  JobId no_job = {};  // in the queue's shard
  int rounds = 0;     // that found their job gone, including the replayed ones
  int replays = 0;
};

void BeginKeyRound(const std::shared_ptr<KeyDelete>& state);

void EndKeyRound(const std::shared_ptr<KeyDelete>& state, ExecuteResult result) {
  // Only the outcome decides, so that a repeat takes the same path.
  const Outcome& outcome = result.outcome;
  if (!result.status.ok() || outcome.items.size() != 1 ||
      outcome.items.front().code != OutcomeCode::kJobNotFound ||
      outcome.items.front().job == state->no_job) {
    return std::move(state->done)(std::move(result));
  }
  ++state->rounds;
  if (outcome.replayed) ++state->replays;
  if (state->rounds - state->replays < kKeyDeleteRoundsMax &&
      state->replays < kKeyDeleteReplaysMax) {
    return BeginKeyRound(state);
  }
  std::move(state->done)(FailedResult(absl::ResourceExhaustedError(
      absl::StrCat("the job with this dedup key was replaced ", state->rounds,
                   " times before it could be deleted; nothing was done"))));
}

void DeleteFoundJob(const std::shared_ptr<KeyDelete>& state, const JobResult& found) {
  if (!found.status.ok()) return std::move(state->done)(FailedResult(found.status));
  // A copy, because the next round may begin before Execute returns.
  Command command = state->command;
  if (found.jobs.empty() && !command.request.has_digest()) {
    ExecuteResult nothing;
    nothing.outcome.code = nothing.outcome.items.emplace_back().code = OutcomeCode::kJobNotFound;
    return std::move(state->done)(std::move(nothing));
  }
  std::get<DeleteJobCommand>(command.body).jobs = {found.jobs.empty() ? state->no_job
                                                                      : found.jobs.front().job.id};
  if (state->rounds > 0) {
    // The digest is in the log, so this text must never change.
    command.request =
        MakeRequestIdentity(absl::StrCat(std::string(state->request.method), " ", state->rounds),
                            state->request.key->queue(), state->request.request_id);
    command.request.lifetime = state->command.request.lifetime;
  }
  state->engine->Execute(
      command, [state](ExecuteResult result) { EndKeyRound(state, std::move(result)); },
      state->client);
}

void BeginKeyRound(const std::shared_ptr<KeyDelete>& state) {
  const v1::JobKey& key = *state->request.key;
  state->engine->Ask(
      JobKeyQuery{.queue = key.queue(), .dedup_key = DedupKeyOf(key), .with_payload = false},
      [state](const JobResult& found) { DeleteFoundJob(state, found); });
}

}  // namespace

void DeleteByKey(Engine* engine, const KeyRequest& request, Command command, ExecuteDone done,
                 ClientKey client) {
  const uint32_t shards = engine->Info().shards;
  BeginKeyRound(std::make_shared<KeyDelete>(
      KeyDelete{.engine = engine,
                .request = request,
                .command = std::move(command),
                .done = std::move(done),
                .client = client,
                .no_job = UnreachedJobId(ShardOfQueue(request.key->queue(), shards), shards)}));
}

}  // namespace holdfast
