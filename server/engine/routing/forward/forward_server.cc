#include "server/engine/routing/forward/forward_server.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "base/check.h"
#include "queue/model/command_traits.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"
#include "server/engine/exchange.h"
#include "server/engine/routing/forward/request_kind.h"
#include "server/engine/routing/forward/watch_codec.h"
#include "server/engine/shard/disk_pass.h"
#include "server/engine/shard/offer.h"
#include "server/engine/shard/state_notices.h"

namespace holdfast {
namespace {

// An exchange whose job is not in memory passes. The sender has read that job if it knew of the
// shortage.
bool PassesFullDisk(const CommandBody& body, const EnqueueGate& gate, const Machine& machine) {
  const DiskPass pass = DiskPassOf(body, gate);
  if (pass != DiskPass::kIfFits) return pass == DiskPass::kYes;
  const Job* const job = machine.FindHotJob(ExchangeOf(body).value_or(Exchange()).job);
  return job == nullptr || job->is_cancelled || FitsOnFullDisk(body, *job);
}

// Every node stops that finds a job whose payload is not what its digest says. One node's damaged
// memory must not do that to all of them.
bool IsWholeJob(const AddressedJob& job) {
  return PayloadDigest(job.payload) == job.spec.payload_digest;
}

bool AreWhole(const DecodedCommand& decoded) {
  const CommandBody& body = decoded.command.body;
  if (const auto* enqueue = std::get_if<EnqueueCommand>(&body)) {
    for (size_t i = 0; i < decoded.payloads.size(); ++i) {
      if (PayloadDigest(decoded.payloads[i]) != enqueue->jobs[i].payload_digest) return false;
    }
  } else if (const auto* tick = std::get_if<TickCommand>(&body)) {
    return !tick->job.has_value() || PayloadDigest(tick->payload) == tick->job->payload_digest;
  } else if (const auto* complete = std::get_if<CompleteCommand>(&body)) {
    return std::all_of(complete->follow_ups.begin(), complete->follow_ups.end(), IsWholeJob) &&
           (!complete->successor.has_value() || IsWholeJob(complete->successor->job));
  } else if (const auto* pushed = std::get_if<SettlePushCommand>(&body)) {
    return std::all_of(pushed->follow_ups.begin(), pushed->follow_ups.end(), IsWholeJob);
  } else if (const auto* send = std::get_if<SendCommand>(&body)) {
    return std::all_of(send->follow_ups.begin(), send->follow_ups.end(), IsWholeJob);
  } else if (const auto* finish = std::get_if<FinishBatchCommand>(&body)) {
    return std::all_of(finish->follow_ups.begin(), finish->follow_ups.end(), IsWholeJob);
  } else if (const auto* deliver = std::get_if<DeliverCommand>(&body)) {
    return std::all_of(
        deliver->arrivals.begin(), deliver->arrivals.end(), [](const Arrival& arrival) {
          return arrival.parent != JobId() || IsWholeJob(arrival.job);  // a result has no job
        });
  }
  return true;
}

// The queue may turn out to have changed once the replica has caught up.
void AnswerWithoutJobs(Shard* shard, const ReserveCommand& reserve, ExecuteDone done) {
  if (reserve.revision == QueueRevision() || reserve.queues.empty()) {
    return shard->queries()->AnswerNothingReady(std::move(done));
  }
  shard->queries()->AnswerNothingReady([shard, queue = std::string(reserve.queues.front()),
                                        revision = reserve.revision,
                                        done = std::move(done)](ExecuteResult result) mutable {
    if (result.status.ok() && !MeetsRevision(shard->machine().FindQueue(queue), revision)) {
      result.outcome.code = OutcomeCode::kQueueChanged;
    }
    std::move(done)(std::move(result));
  });
}

}  // namespace

void ForwardServer::Handle(std::shared_ptr<const std::string> request, Reply reply) {
  CHECK(loop_->IsCurrent());
  if (IsRequestOfKind(*request, RequestKind::kQuery, RequestKind::kNotices)) {
    return HandleOther(request, std::move(reply));
  }
  const absl::StatusOr<ForwardRequest> decoded = DecodeForwardRequest(*request);
  if (!decoded.ok()) {
    return Answer(FailedResult(absl::InvalidArgumentError(decoded.status().message())),
                  std::move(reply));
  }
  if (decoded->asker != NodeId()) return HandlePlaced(*decoded, std::move(reply));
  Execute(*decoded,
          [this, link = decoded->link, reply = std::move(reply)](ExecuteResult result) mutable {
            // Only a failed read of payloads comes from another thread, and its command was
            // executed.
            if (!result.status.ok() && loop_->IsCurrent()) chains_.Failed(link, result.status);
            Answer(std::move(result), std::move(reply));
          });
}

void ForwardServer::HandleOther(const std::shared_ptr<const std::string>& request, Reply reply) {
  if (IsRequestOfKind(*request, RequestKind::kQuery, RequestKind::kCancelWait)) {
    return reads_.Handle(request, std::move(reply));
  }
  if (IsRequestOfKind(*request, RequestKind::kWatch, RequestKind::kCancelWatch)) {
    return watches_.Handle(*request, std::move(reply));
  }
  HearNotice(*request);
  std::move(reply)(
      std::make_shared<const std::string>(1, static_cast<char>(RequestKind::kNotices)));
}

void ForwardServer::HearNotice(std::string_view bytes) {
  const absl::StatusOr<LeaseNotice> notice = DecodeLeaseNotice(bytes);
  HolderRegistry* const holders = options_.holders;
  if (!notice.ok() || holders == nullptr || notice->node != holders->node()) return;
  // First, so that a holder replaces its jobs under the new incarnation.
  HearOfOwnLoss(holders, notice->lost_incarnation, options_.on_lost);
  holders->ExpectRepeats();
  for (const EndedLease& lease : notice->leases) holders->Notify(lease);
}

void ForwardServer::HandlePlaced(const ForwardRequest& request, Reply reply) {
  ExecuteDone done = [this, link = request.link, asker = request.asker,
                      facts = FactsFor(request.asker),
                      reply = std::move(reply)](ExecuteResult result) mutable {
    // An answer with payloads from the store comes on a reader's thread, and has its log time.
    if (loop_->IsCurrent()) {
      facts = FactsFor(asker);
      if (!result.status.ok()) {
        chains_.Failed(link, result.status);
      } else if (result.now == LogTime()) {
        result.now = shard_->queries()->TimeNow();
      }
    }
    Answer(std::move(result), std::move(reply), facts);
  };
  if (request.command.empty() && shard_->leading()) return std::move(done)(ExecuteResult());
  Execute(request, std::move(done));
}

ShardFacts ForwardServer::FactsFor(NodeId asker) const {
  const Machine& machine = shard_->machine();
  return {.level = machine.level(), .lost_incarnation = machine.LostIncarnation(asker)};
}

void ForwardServer::Execute(const ForwardRequest& request, ExecuteDone done) {
  using Turn = ForwardChains::Turn;
  const Turn turn = request.link.chain == 0 ? Turn::kInTurn : chains_.Arrive(request.link);
  if (!shard_->leading()) {
    return std::move(done)(
        FailedResult(absl::UnavailableError("this node does not lead the shard")));
  }
  // What cannot be decoded must not get into the log.
  const absl::StatusOr<DecodedCommand> decoded = DecodeCommand(request.command);
  if (!decoded.ok()) {
    return std::move(done)(FailedResult(absl::InvalidArgumentError(
        absl::StrCat("a forwarded command: ", decoded.status().message()))));
  }
  const Command& command = decoded->command;
  const auto* const enqueue = std::get_if<EnqueueCommand>(&command.body);
  if (!AreWhole(*decoded)) {
    return std::move(done)(FailedResult(absl::InvalidArgumentError(
        "a forwarded command: a job's payload was damaged in transit; nothing was done")));
  }
  const uint32_t added_jobs = JobsAddedBy(command.body).count;
  const bool has_follow_up =
      enqueue != nullptr && enqueue->batch && enqueue->batch->has_follow_up();
  if (options_.gate != nullptr &&
      (added_jobs > 0 || has_follow_up || StepsNeedRoom(command.body, *options_.gate))) {
    absl::Status full = enqueue != nullptr ? options_.gate->Check(options_.shard)
                                           : options_.gate->CheckStartedWork(options_.shard);
    if (!full.ok() && !PassesFullDisk(command.body, *options_.gate, shard_->machine())) {
      return std::move(done)(FailedResult(std::move(full)));
    }
  }
  // After the refusals above, which need no turn: a full node answers a whole pipeline at once.
  if (turn == Turn::kOutOfTurn || (turn == Turn::kInTurnUnlessEnqueue && enqueue != nullptr)) {
    return std::move(done)(
        FailedResult(absl::UnavailableError("an earlier command of the sender was not executed")));
  }
  const auto* const reserve = std::get_if<ReserveCommand>(&command.body);
  // Most often nothing is ready, which takes no entry. Repeated it must be looked for in the log.
  const bool repeated = request.repeated || shard_->machine().Remembers(command.request);
  if (reserve != nullptr && !repeated && !MayFindJobFor(shard_->machine(), *reserve) &&
      !HasStaleRevision(shard_->machine(), *reserve)) {
    return AnswerWithoutJobs(shard_, *reserve, std::move(done));
  }
  Submission submission;
  submission.command = std::string(request.command);
  submission.done = std::move(done);
  submission.from_peer = true;
  submission.jobs = added_jobs;
  if (enqueue != nullptr) submission.queue = std::string(enqueue->queue);
  shard_->Submit(std::move(submission));
}

void ForwardServer::Answer(ExecuteResult result, Reply reply, const ShardFacts& facts) {
  std::vector<Grant>& grants = result.outcome.grants;
  size_t bytes = 0;
  for (size_t i = 0; i < grants.size(); ++i) {
    bytes += result.payloads[i].bytes.size();
    if (i == 0 || bytes <= options_.reply_bytes_max) continue;
    HandOut(returns_, absl::MakeConstSpan(grants).subspan(i)).GiveBack();
    grants.resize(i);
    result.payloads.resize(i);
  }
  // If it is lost, who asked asks again under the same identity, and is given the same jobs.
  std::move(reply)(std::make_shared<const std::string>(EncodeForwardReply(result, facts)));
}

void ForwardServer::SubmitReturn(const Command& command) {
  loop_->Post([shard = shard_, bytes = EncodeCommand(command)]() mutable {
    Submission submission;
    submission.command = std::move(bytes);
    submission.done = [](const ExecuteResult&) {};  // without one, it would not follow the leader
    shard->Submit(std::move(submission));
  });
}

}  // namespace holdfast
