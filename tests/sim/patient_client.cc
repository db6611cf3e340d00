#include "tests/sim/patient_client.h"

#include "absl/status/status.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kAnswerTimeout{400'000};
constexpr SimTime kRetryWithin{40'000};

}  // namespace

template <class Result>
void PatientClient::Try(const Send<Result>& send, SimTime timeout, Done<Result> done) {
  const auto pending = std::make_shared<Done<Result>>(std::move(done));
  const auto answer = [pending](const Result& result) {
    if (*pending != nullptr) std::exchange(*pending, nullptr)(result);
  };
  Engine* const engine = around_.engine_at(
      random_.Chance(3, 4) ? kLeaderSlot : static_cast<Slot>(random_.Below(around_.setup->nodes)));
  around_.timeline->After(engine == nullptr ? SimTime(0) : timeout, [answer] {
    Result result;
    result.status = absl::DeadlineExceededError("");
    answer(result);
  });
  if (engine == nullptr) return;
  // Leaves the node's loop first, as an answer over the network does.
  send(engine, [this, answer](const Result& result) {
    around_.timeline->After(SimTime(0), [answer, result] { answer(result); });
  });
}

template <class Result>
void PatientClient::Insist(Send<Result> send, Done<Result> done) {
  Try<Result>(send, kAnswerTimeout, [this, send, done](const Result& result) {
    if (result.status.ok()) return done(result);
    Think(kRetryWithin, [this, send, done] { Insist<Result>(send, done); });
  });
}

RequestIdentity PatientClient::NewRequest() {
  RequestIdentity request;
  request.digest_high = random_.Next();
  request.digest_low = random_.Next();
  return request;
}

void PatientClient::Execute(const CommandBody& body, OnOutcome done) {
  Execute(Command{.request = NewRequest(), .body = body}, std::move(done));
}

void PatientClient::Execute(const Command& command, OnOutcome done) {
  Insist<ExecuteResult>(
      [command](Engine* engine, Done<ExecuteResult> answer) {
        engine->Execute(command, std::move(answer), kNoClient);
      },
      [done = std::move(done)](const ExecuteResult& result) { done(result.outcome); });
}

void PatientClient::Enqueue(const std::string& queue, const std::vector<JobSpec>& jobs,
                            OnOutcome done) {
  EnqueueEncoder command(NewRequest(), queue, 0);
  for (const JobSpec& job : jobs) {
    PayloadView payload;
    payload.dedup_key = job.dedup_key;
    payload.group = job.group;
    command.Add(job, payload);
  }
  Enqueue(queue, command, std::move(done));
}

void PatientClient::Enqueue(const std::string& queue, const EnqueueEncoder& command,
                            OnOutcome done) {
  Insist<ExecuteResult>(
      [queue, command](Engine* engine, Done<ExecuteResult> answer) {
        engine->Enqueue(queue, command, std::move(answer), kNoClient);
      },
      [done = std::move(done)](const ExecuteResult& result) { done(result.outcome); });
}

void PatientClient::Call(std::function<void(Engine*, ExecuteDone)> call, OnOutcome done) {
  Insist<ExecuteResult>(
      [call = std::move(call)](Engine* engine, Done<ExecuteResult> answer) {
        call(engine, std::move(answer));
      },
      [done = std::move(done)](const ExecuteResult& result) { done(result.outcome); });
}

void PatientClient::TryCall(const std::function<void(Engine*, ExecuteDone)>& call, SimTime wait,
                            Done<ExecuteResult> done) {
  Try<ExecuteResult>(
      [&call](Engine* engine, Done<ExecuteResult> answer) { call(engine, std::move(answer)); },
      wait + kAnswerTimeout, std::move(done));
}

void PatientClient::AskAny(const Query& query, Done<QueryResult> done) {
  Insist<QueryResult>(
      [query](Engine* engine, Done<QueryResult> answer) { engine->Ask(query, std::move(answer)); },
      std::move(done));
}

void PatientClient::Reserve(const std::string& queue, uint32_t max, OnOutcome done) {
  ReserveRequest request;
  request.queues = {queue};
  request.max = max;
  request.lease = kLongLease;
  request.request = NewRequest();
  Insist<ExecuteResult>(
      [request](Engine* engine, Done<ExecuteResult> answer) {
        engine->Reserve(request, std::move(answer));
      },
      [done = std::move(done)](const ExecuteResult& result) { done(result.outcome); });
}

void PatientClient::TryReserve(const std::string& queue, uint32_t max, SimTime wait,
                               Done<ExecuteResult> done, LogDuration lease) {
  ReserveRequest request;
  request.queues = {queue};
  request.max = max;
  request.wait = absl::Microseconds(wait.count());
  request.lease = lease;
  TryCall([&request](Engine* engine,
                     ExecuteDone answer) { engine->Reserve(request, std::move(answer)); },
          wait, std::move(done));
}

void PatientClient::Think(SimTime longest, std::function<void()> next) {
  around_.timeline->After(SimTime(random_.Between(1, static_cast<uint64_t>(longest.count()))),
                          std::move(next));
}

bool PatientClient::Expect(bool holds, const char* rule, const std::string& otherwise) const {
  if (!holds) around_.checker->Fail(rule, otherwise);
  return holds;
}

}  // namespace holdfast::sim
