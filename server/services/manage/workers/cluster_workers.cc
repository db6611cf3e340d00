#include "server/services/manage/workers/cluster_workers.h"

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/grpc_deadline.h"
#include "server/api/message_job.h"
#include "server/api/validation.h"
#include "server/auth/caller.h"
#include "server/services/manage/inspection/wall_time.h"
#include "server/services/manage/workers/node_waits.h"

namespace holdfast {
namespace {

constexpr size_t kWorkerRoundsMax = 64;
constexpr size_t kWorkerListBytesMax = 3 << 20;
// A worker's next credits may still be in transit.
constexpr absl::Duration kCreditsAreLackingAfter = absl::Seconds(1);

void FillWorkerIdentity(const WorkerRow& row, v1::WorkerIdentity* out) {
  out->set_name(row.name);
  out->set_version(row.version);
  if (row.start_unix_seconds != 0) out->mutable_start_time()->set_seconds(row.start_unix_seconds);
}

void FillWorker(const WorkerRow& row, NodeId node, manage::v1::Worker* out) {
  constexpr const char* kProtocols[] = {"stream", "reserve", "beanstalkd"};
  static_assert(manage::v1::WORKER_STATE_STOPPED == static_cast<int>(WorkerState::kStopped) + 1);
  FillWorkerIdentity(row, out->mutable_identity());
  out->set_address(row.address);
  out->set_node_id(node.value());
  out->set_protocol(kProtocols[static_cast<size_t>(row.protocol)]);
  for (const std::string& queue : row.queues) out->add_queues(queue);
  out->set_state(static_cast<manage::v1::WorkerState>(static_cast<int>(row.state) + 1));
  FillWallTime(row.arrived, out->mutable_connect_time());
  FillWallTime(row.heard, out->mutable_last_heard_time());
  if (row.protocol != WorkerProtocol::kReserve)
    out->set_held_jobs(static_cast<uint32_t>(row.held_jobs));
  if (row.held_jobs > 0) FillWallTime(row.busy_since, out->mutable_busy_time());
  out->set_knows_waits(row.knows_waits);
  out->set_lacks_credits(row.lacks_credits_since.has_value() &&
                         MonotonicTime::Now() - *row.lacks_credits_since >=
                             kCreditsAreLackingAfter);
  out->set_abandoned_handlers(row.abandoned_handlers);
  if (row.stuck_since.has_value()) FillWallTime(*row.stuck_since, out->mutable_stuck_time());
  if (row.silent_since.has_value()) FillWallTime(*row.silent_since, out->mutable_silent_time());
  out->set_lacks_call(row.has_no_call);
  out->set_stopping(row.queues.empty() && row.state == WorkerState::kActive);
}

bool IsWantedWorker(const manage::v1::ListWorkersRequest& request, const WorkerRow& row) {
  if (!request.queue().empty() &&
      std::find(row.queues.begin(), row.queues.end(), request.queue()) == row.queues.end())
    return false;
  return row.name.find(request.search()) != std::string::npos ||
         row.address.find(request.search()) != std::string::npos;
}

// A caller sees only the queues that it may inspect, and only workers of such a queue.
void AddVisibleWorkers(const auth::Caller& caller, manage::v1::ListWorkersResponse* from,
                       manage::v1::ListWorkersResponse* to) {
  if (from->truncated()) to->set_truncated(true);
  const auto is_hidden = [&caller](const std::string& queue) {
    return !caller.May(auth::Permission::kInspect, queue);
  };
  for (manage::v1::Worker& worker : *from->mutable_workers()) {
    auto& queues = *worker.mutable_queues();
    queues.erase(std::remove_if(queues.begin(), queues.end(), is_hidden), queues.end());
    if (!queues.empty() || caller.MayAll(auth::Permission::kInspect)) {
      *to->add_workers() = std::move(worker);
    }
  }
}

void AddWorkerFacts(const manage::v1::ListNodeWorkersResponse& answer, WorkerFacts* facts) {
  for (const manage::v1::Worker& worker : answer.list().workers()) {
    if (worker.lacks_call()) continue;  // Its next call is listed separately.
    if (worker.state() == manage::v1::WORKER_STATE_ACTIVE) {
      ++facts->active;
      if (worker.has_silent_time()) {
        ++facts->silent;
        facts->abandoned_jobs += worker.held_jobs();
      }
      if (worker.knows_waits()) ++facts->knowing_waits;
      if (worker.lacks_credits()) ++facts->lacking_credits;
      if (worker.abandoned_handlers() > facts->lingering_handlers) {
        facts->lingering_handlers = worker.abandoned_handlers();
        facts->lingering_address = worker.address();
      }
    } else {
      ++facts->gone;
      facts->abandoned_jobs += worker.held_jobs();
    }
  }
  MergeNodeWaits(answer.waits(), facts);
}

manage::v1::ListNodeWorkersRequest TroubleQuestion() {
  manage::v1::ListNodeWorkersRequest question;
  question.mutable_list()->set_limit(0);
  question.mutable_waits();
  return question;
}

void AddWorkerTrouble(const manage::v1::ListNodeWorkersResponse& answer, WorkerTrouble* trouble) {
  const auto& stuck = answer.list().workers();
  trouble->stuck.insert(trouble->stuck.end(), stuck.begin(), stuck.end());
  MergeNodeWaits(answer.waits(), &trouble->waits);
}

// Without a holder, any node may have granted the lease. Any node may have got a log.
bool MayKnowAnswer(const manage::v1::ListNodeWorkersRequest& request, NodeId node) {
  return request.has_list() || request.has_log_of() ||
         std::any_of(request.leases().begin(), request.leases().end(), [node](const auto& lease) {
           return lease.node_id() == 0 || lease.node_id() == node.value();
         });
}

void FillHeldLease(const Holder& holder, manage::v1::HeldLease* out) {
  out->set_node_id(holder.node.value());
  out->set_incarnation(holder.incarnation);
  out->set_number(holder.n);
}

// `answer` is from the holder's node, and `place` is that of the holder in the request.
std::optional<LostContact> LostContactOf(
    const Job& job, const std::optional<manage::v1::ListNodeWorkersResponse>& answer, int place) {
  using Why = LostContact::Why;
  if (!answer.has_value()) {
    return LostContact{.job = job, .why = job.holder.is_abandoned() ? Why::kLeft : Why::kNodeDown};
  }
  if (place >= answer->workers_size()) return std::nullopt;
  const manage::v1::Worker& worker = answer->workers(place);
  LostContact lost = {.job = job};
  if (!worker.address().empty()) lost.worker = NameOfWorker(worker);
  if (job.holder.is_abandoned()) return lost;
  if (worker.state() != manage::v1::WORKER_STATE_ACTIVE) {
    lost.why = Why::kUnwatched;
    return lost;
  }
  if (!worker.has_silent_time()) return std::nullopt;
  lost.why = Why::kSilent;
  // Another node can only tell the time of day.
  const int64_t now_seconds = absl::ToUnixSeconds(WallTimeOf(MonotonicTime::Now()));
  lost.silent_for =
      LogDuration::Seconds(std::max<int64_t>(now_seconds - worker.silent_time().seconds(), 1));
  return lost;
}

void KeepNewerLog(const v1::JobLog& log, v1::Job* job) {
  const auto time_of = [](const v1::JobLog& of) {
    return std::pair(of.time().seconds(), of.time().nanos());
  };
  if (time_of(log) > time_of(job->log())) *job->mutable_log() = log;
}

}  // namespace

struct ClusterWorkers::Round {
  Request request;
  std::function<void(Answers&)> done;
  // Only StartRound adds elements. Each peer's callback changes only the element of that peer.
  Answers answers;
  std::deque<grpc::ClientContext> contexts;
  std::atomic<size_t> unanswered{1};  // includes this node
};

ClusterWorkers::ClusterWorkers(Parts parts)
    : Service("holdfast.manage.v1.NodeWorkers", rpc::Audience::kNodes), parts_(std::move(parts)) {
  Serve("ListNodeWorkers", &ClusterWorkers::ListNodeWorkers);
}

void ClusterWorkers::Stop() {
  thread_.Stop();
  absl::MutexLock lock(&mutex_);
  mutex_.Await(absl::Condition(
      +[](size_t* rounds) { return *rounds == 0; }, &rounds_));
}

void ClusterWorkers::ListNodeWorkers(rpc::Call* call, const Request* request, Response* response) {
  thread_.Answer(call, [this, request, response]() -> std::optional<Failure> {
    if (request->cluster_id() != parts_.cluster_id) {
      return FailureOf(absl::FailedPreconditionError("The node belongs to another cluster."));
    }
    if (auto violation =
            CheckAtMost("leases", static_cast<uint64_t>(request->leases_size()), kPageSizeMax))
      return FailureOf(*violation);
    *response = AnswerLocally(*request);
    return std::nullopt;
  });
}

ClusterWorkers::Response ClusterWorkers::AnswerLocally(const Request& request) const {
  Response response;
  if (request.has_list()) {
    manage::v1::ListWorkersResponse& list = *response.mutable_list();
    const bool only_stuck = request.list().limit() == 0;
    const size_t limit = only_stuck ? kPageSizeMax : std::min(request.list().limit(), kPageSizeMax);
    const auto wanted = [&request](const WorkerRow& row) {
      return IsWantedWorker(request.list(), row);
    };
    size_t bytes = 0;
    const std::vector<WorkerRow> rows =
        only_stuck ? parts_.workers->Stuck(limit + 1) : parts_.workers->List(wanted, limit + 1);
    for (const WorkerRow& row : rows) {
      list.set_truncated(static_cast<size_t>(list.workers_size()) == limit ||
                         bytes > kWorkerListBytesMax);
      if (list.truncated()) break;
      FillWorker(row, parts_.self, list.add_workers());
      bytes += list.workers().rbegin()->ByteSizeLong();
    }
  }
  if (request.has_waits()) {
    const std::string& queue = request.waits().queue();
    FillCompleteWaits(parts_.workers->completes().List(queue, JobId(request.waits().job_id()),
                                                       MonotonicTime::Now()),
                      response.mutable_waits());
    const WorkerRegistry::Polls polls = parts_.workers->PollsOf(queue);
    response.mutable_waits()->set_was_polled(polls.has_any);
    FillSpan(LogDuration::Micros(absl::ToInt64Microseconds(polls.known_for)),
             response.mutable_waits()->mutable_workers_known_for());
    if (!queue.empty() && parts_.pushers != nullptr) {
      FillSubscriberWaits(parts_.pushers(), queue, response.mutable_waits());
    } else if (parts_.pushers != nullptr) {
      // In a placed cluster, the summaries of the queues carry these problems.
      const MonitorSnapshot snapshot = parts_.collector->Latest();
      if (!snapshot.is_placed())
        FillPushProblems(parts_.pushers(), *snapshot.trends, response.mutable_waits());
    }
  }
  if (const std::optional<RunningLogs::Log> log = parts_.workers->logs().Find(
          JobId(request.log_of().job_id()), LeaseToken(request.log_of().token()))) {
    response.mutable_log()->set_text(log->text);
    FillWallTime(log->time, response.mutable_log()->mutable_time());
  }
  std::vector<WorkerRegistry::Lease> leases;
  for (const manage::v1::HeldLease& held : request.leases()) {
    leases.push_back({JobId(held.lease().job_id()),
                      LeaseToken(held.lease().token()),
                      {NodeId(held.node_id()), held.incarnation(), held.number()}});
  }
  for (const std::optional<WorkerRow>& row : parts_.workers->HoldersOf(leases)) {
    v1::JobHolder* const holder = response.add_holders();
    manage::v1::Worker* const worker = response.add_workers();
    if (!row.has_value()) continue;
    FillWorker(*row, parts_.self, worker);
    worker->clear_queues();
    holder->set_node_id(parts_.self.value());
    holder->set_address(row->address);
    FillWorkerIdentity(*row, holder->mutable_worker());
  }
  return response;
}

bool ClusterWorkers::BeginRound() {
  absl::MutexLock lock(&mutex_);
  if (rounds_ >= kWorkerRoundsMax) return false;
  ++rounds_;
  return true;
}

void ClusterWorkers::AskNodes(rpc::Call* call, Request request,
                              std::function<void(Answers&)> merge) {
  if (!BeginRound()) {
    return call->Finish(
        FailureOf(absl::ResourceExhaustedError("Too many requests for workers are in flight."))
            .ToGrpc());
  }
  StartRound(std::move(request), [call, merge = std::move(merge)](Answers& answers) {
    merge(answers);
    call->Finish(grpc::Status::OK);
  });
}

void ClusterWorkers::StartRound(Request request, std::function<void(Answers&)> done) {
  const auto round = std::make_shared<Round>();
  round->request = std::move(request);
  round->request.set_cluster_id(parts_.cluster_id);
  round->done = std::move(done);
  const auto places = parts_.membership->Get()->Places();
  {
    absl::MutexLock lock(&lines_mutex_);
    std::erase_if(lines_, [&](const auto& line) { return !places.contains(line.first); });
    for (const auto& [node, place] : places) {
      if (node != parts_.self && MayKnowAnswer(round->request, node))
        AskPeer(node, place.address, round);
    }
  }
  round->answers[parts_.self] = AnswerLocally(round->request);
  Answered(round.get());
}

void ClusterWorkers::AskPeer(NodeId node, const std::string& address,
                             const std::shared_ptr<Round>& round) {
  std::optional<Response>& answer = round->answers[node];
  NodeLine& line = lines_.try_emplace(node, address, parts_.names).first->second;
  if (line.address() != address) line = NodeLine(address, parts_.names);
  const auto channel = line.Channel();
  if (!channel.ok()) return;
  grpc::ClientContext& context = round->contexts.emplace_back();
  context.set_deadline(GrpcDeadline(absl::Seconds(1)));
  ++round->unanswered;
  grpc::TemplatedGenericStub<Request, Response>(*channel).UnaryCall(
      &context, methods().front().path, grpc::StubOptions(), &round->request, &answer.emplace(),
      [this, round, &answer](const grpc::Status& status) {
        if (!status.ok()) answer.reset();
        Answered(round.get());
      });
}

void ClusterWorkers::Answered(Round* round) {
  if (--round->unanswered > 0) return;
  round->done(round->answers);
  absl::MutexLock lock(&mutex_);
  --rounds_;
}

void ClusterWorkers::List(rpc::Call* call, const manage::v1::ListWorkersRequest* request,
                          manage::v1::ListWorkersResponse* response) {
  Violation violation = CheckAtMost("limit", request->limit(), kPageSizeMax);
  if (violation == nullptr) violation = CheckLength("search", request->search(), 255);
  if (violation != nullptr) return call->Finish(FailureOf(*violation).ToGrpc());
  const uint32_t limit = request->limit() == 0 ? kPageSizeDefault : request->limit();
  Request question;
  question.mutable_list()->set_queue(request->queue());
  question.mutable_list()->set_search(request->search());
  // The other nodes do not know the caller, so their lists may include hidden workers.
  question.mutable_list()->set_limit(
      auth::CallerOf(call).MayAll(auth::Permission::kInspect) ? limit : kPageSizeMax);
  const auto merge = [call, limit, response](Answers& answers) {
    for (auto& [node, answer] : answers) {
      if (answer.has_value()) {
        AddVisibleWorkers(auth::CallerOf(call), answer->mutable_list(), response);
      } else {
        response->add_unreachable_node_ids(node.value());
      }
    }
    auto& workers = *response->mutable_workers();
    std::stable_sort(
        workers.pointer_begin(), workers.pointer_end(), [](const auto* a, const auto* b) {
          return a->state() != b->state() ? a->state() < b->state()
                                          : a->identity().name() < b->identity().name();
        });
    while (static_cast<uint32_t>(workers.size()) > limit) {
      workers.RemoveLast();
      response->set_truncated(true);
    }
  };
  thread_.Run(call, [this, call, question, merge] { AskNodes(call, question, merge); });
}

void ClusterWorkers::AskAbout(const std::string& queue, JobId job, FactsDone done) {
  Request question;
  question.mutable_list()->set_queue(queue);
  question.mutable_list()->set_limit(kPageSizeMax);
  question.mutable_waits()->set_queue(queue);
  question.mutable_waits()->set_job_id(job.value());
  const auto merge = [done](Answers& answers) {
    WorkerFacts facts;
    std::vector<NodeId> silent;
    for (const auto& [node, answer] : answers) {
      if (answer.has_value()) {
        AddWorkerFacts(*answer, &facts);
      } else {
        silent.push_back(node);
      }
    }
    done(std::move(facts), std::move(silent));
  };
  const auto give_up = [this, done](const Failure&) { done({}, {parts_.self}); };
  const auto ask = [this, question, merge, give_up] {
    BeginRound() ? StartRound(question, merge) : give_up({});
  };
  thread_.Run("why", ask, give_up);
}

void ClusterWorkers::FindLostContacts(std::vector<Job> jobs, ContactsDone done) {
  Request question;
  std::map<Holder, int> places;
  for (const Job& job : jobs) {
    if (!job.holder.has_slots() || places.size() == kPageSizeMax) continue;
    if (places.try_emplace(job.holder, question.leases_size()).second) {
      FillHeldLease(job.holder, question.add_leases());
    }
  }
  if (places.empty()) return done({});
  const auto merge = [jobs = std::move(jobs), places, done](Answers& answers) {
    std::vector<LostContact> found;
    for (const Job& job : jobs) {
      const auto place = places.find(job.holder);
      if (place == places.end()) continue;
      std::optional<LostContact> lost = LostContactOf(job, answers[job.holder.node], place->second);
      if (lost.has_value()) found.push_back(*std::move(lost));
    }
    done(std::move(found));
  };
  const auto ask = [this, question, merge, done] {
    BeginRound() ? StartRound(question, merge) : done({});
  };
  thread_.Run("why", ask, [done](const Failure&) { done({}); });
}

std::vector<LostContact> ClusterWorkers::AwaitLostContacts(std::vector<Job> jobs) {
  std::vector<LostContact> lost;
  absl::Notification answered;
  FindLostContacts(std::move(jobs), [&lost, &answered](std::vector<LostContact> found) {
    lost = std::move(found);
    answered.Notify();
  });
  answered.WaitForNotification();
  return lost;
}

WorkerTrouble ClusterWorkers::Trouble() {
  {
    absl::MutexLock lock(&mutex_);
    ++rounds_;
  }
  WorkerTrouble trouble;
  absl::Notification answered;
  StartRound(TroubleQuestion(), [this, &trouble, &answered](Answers& answers) {
    for (const auto& [node, answer] : answers) {
      if (!answer.has_value()) continue;
      AddWorkerTrouble(*answer, &trouble);
      if (node != parts_.self) ReadPushProblems(answer->waits(), &trouble.pushes);
    }
    answered.Notify();
  });
  answered.WaitForNotification();
  return trouble;
}

WorkerFacts ClusterWorkers::AwaitFactsOf(const std::string& queue) {
  WorkerFacts facts;
  absl::Notification answered;
  AskAbout(queue, JobId(), [&facts, &answered](WorkerFacts found, const std::vector<NodeId>&) {
    facts = std::move(found);
    answered.Notify();
  });
  answered.WaitForNotification();
  return facts;
}

WorkerTrouble ClusterWorkers::TroubleHere() const {
  WorkerTrouble trouble;
  AddWorkerTrouble(AnswerLocally(TroubleQuestion()), &trouble);
  return trouble;
}

void ClusterWorkers::NameHolders(rpc::Call* call, std::vector<Inspector::HeldJob> jobs) {
  thread_.Run(call, [this, call, jobs = std::move(jobs)] {
    Request question;
    for (const Inspector::HeldJob& job : jobs) {
      if (job.with_log) *question.mutable_log_of() = job.message->lease();
      if (!job.with_worker) continue;
      manage::v1::HeldLease* const held = question.add_leases();
      *held->mutable_lease() = job.message->lease();
      FillHeldLease(job.holder, held);
    }
    AskNodes(call, std::move(question), [jobs](Answers& answers) {
      for (const auto& [node, answer] : answers) {
        if (answer.has_value() && answer->has_log()) KeepNewerLog(answer->log(), jobs[0].message);
        if (!answer.has_value() || static_cast<size_t>(answer->holders_size()) != jobs.size())
          continue;
        for (size_t i = 0; i < jobs.size(); ++i) {
          const v1::JobHolder& holder = answer->holders(static_cast<int>(i));
          if (holder.node_id() != 0) *jobs[i].message->mutable_holder() = holder;
        }
      }
    });
  });
}

}  // namespace holdfast
