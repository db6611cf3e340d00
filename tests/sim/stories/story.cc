#include "tests/sim/stories/story.h"

#include "absl/strings/str_cat.h"
#include "queue/model/records.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kStoryRepeatsWithin{60'000};

}  // namespace

void Story::Next() {
  if (begun_++ < steps_.size()) steps_[begun_ - 1]();
}

void Story::Repeat() {
  client_->Think(kStoryRepeatsWithin, [this] { steps_[begun_ - 1](); });
}

std::string Story::Where() const {
  return absl::StrCat("step ", begun_, " of story ", name_, " (", rule_, "), after outcome ",
                      static_cast<int>(seen_.outcome.code));
}

void Story::GoOnIf(bool holds) {
  if (client_->Expect(holds, rule_, Where())) Next();
}

PatientClient::OnOutcome Story::Expecting(OutcomeCode code) {
  return [this, code](const Outcome& outcome) {
    ++client_->stats().acknowledged;
    seen_.outcome = outcome;
    GoOnIf(outcome.code == code);
  };
}

void Story::Rule(const char* rule) {
  steps_.emplace_back([this, rule] {
    rule_ = rule;
    Next();
  });
}

void Story::Do(const CommandBody& body) {
  steps_.emplace_back([this, body] { client_->Execute(body, Expecting(OutcomeCode::kOk)); });
}

void Story::Do(const std::function<CommandBody(const Seen&)>& make, OutcomeCode code) {
  steps_.emplace_back([this, make, code] { client_->Execute(make(seen_), Expecting(code)); });
}

void Story::Send(std::string_view queue, const JobSpec& spec, const RequestIdentity& request,
                 OutcomeCode code, Rejections rejects) {
  steps_.emplace_back([this, queue, spec, request, code, rejects] {
    const std::string provenance = EncodeProvenance({.envelope = {.sender = name_}});
    PayloadView payload;
    payload.attributes.push_back({"n", "1", "Number"});
    payload.dedup_key = spec.dedup_key;
    payload.provenance = provenance;
    EnqueueEncoder command(request, queue, 0);
    command.RequireRevision(seen_.revision);
    command.Reject(rejects);
    command.Add(spec, payload);
    client_->Enqueue(std::string(queue), command, Expecting(code));
  });
}

void Story::Reserve(std::string_view queue, PatientClient::OnOutcome done) {
  ReserveRequest request;
  request.queues = {std::string(queue)};
  request.lease = PatientClient::kLongLease;
  request.request = reserve_;
  request.revision = seen_.revision;
  request.notes_start = true;
  client_->Call([request](Engine* engine,
                          ExecuteDone answer) { engine->Reserve(request, std::move(answer)); },
                std::move(done));
}

void Story::Take(std::string_view queue) {
  steps_.emplace_back([this, queue] {
    Reserve(queue, [this](const Outcome& outcome) {
      seen_.outcome = outcome;
      // A new leader may not have applied the job yet. An earlier try of this request may still
      // get it, so the request keeps its id until that is used up.
      if (outcome.replayed || !outcome.grants.empty()) reserve_ = client_->NewRequest();
      if (outcome.code == OutcomeCode::kNothingReady) return Repeat();
      for (const Grant& grant : outcome.grants) seen_.grants.push_back(grant.job);
      GoOnIf(outcome.grants.size() == 1);
    });
  });
}

void Story::TakeInVain(std::string_view queue) {
  steps_.emplace_back([this, queue] { Reserve(queue, Expecting(OutcomeCode::kQueueChanged)); });
}

void Story::ReadRevision(std::string_view queue) {
  steps_.emplace_back([this, queue] {
    client_->Ask(QueueQuery{std::string(queue)}, [this](const QueueResult& result) {
      seen_.revision = result.queues.empty() ? QueueRevision() : RevisionOf(result.queues[0]);
      Next();
    });
  });
}

void Story::Await(std::string_view queue, JobState state) {
  JobListQuery query;
  query.queue = queue;
  query.state = state;
  query.limit = 2;
  query.payload_bytes_max = 1 << 20;
  steps_.emplace_back([this, query] {
    client_->Ask(query, [this](const JobListResult& result) {
      if (result.jobs.empty()) return Repeat();
      seen_.job = result.jobs[0].job;
      seen_.payload = result.jobs[0].payload.bytes;
      GoOnIf(result.jobs.size() == 1);
    });
  });
}

void Story::Check(const std::function<bool(const Seen&)>& holds) {
  steps_.emplace_back([this, holds] { GoOnIf(holds(seen_)); });
}

}  // namespace holdfast::sim
