#include "tests/sim/messages/message_client.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kLongPoll{200'000};
constexpr SimTime kShortLeaseMax{200'000};

}  // namespace

void MessageClient::Repeat(SimTime pause_max, const Step& step) {
  ++loops_;
  Continue(pause_max, step);
}

void MessageClient::Continue(SimTime pause_max, const Step& step) {
  client_->Think(pause_max, [this, pause_max, step] {
    if (is_stopping_) {
      --loops_;
    } else {
      step([this, pause_max, step] { Continue(pause_max, step); });
    }
  });
}

void MessageClient::RepeatToEnd(SimTime pause_max, Step step) {
  client_->Think(pause_max, [this, pause_max, step = std::move(step)] {
    step([this, pause_max, step] { RepeatToEnd(pause_max, step); });
  });
}

void MessageClient::RequireInOrder(std::vector<Command> commands, Done done) {
  if (commands.empty()) return done();
  const Command first = commands.front();
  commands.erase(commands.begin());
  client_->Execute(first, [this, commands, done = std::move(done)](const Outcome& outcome) {
    if (client_->Expect(outcome.code == OutcomeCode::kOk, "settings are accepted",
                        absl::StrCat("the code is ", static_cast<int>(outcome.code)))) {
      RequireInOrder(commands, done);
    }
  });
}

void MessageClient::Require(const CommandBody& body, Done done) {
  RequireInOrder({Command{.request = client_->NewRequest(), .body = body}}, std::move(done));
}

void MessageClient::Configure(const std::vector<ConfigureQueueCommand>& changes, const JobSpec& job,
                              Done done) {
  std::vector<Command> commands;
  commands.reserve(changes.size());
  for (const ConfigureQueueCommand& change : changes) {
    commands.push_back({.request = client_->NewRequest(), .body = change});
  }
  if (!is_stopping_ && random().Chance(1, 2)) {
    const std::string_view queue = changes.front().queue;
    const ExpireCommand step = {.max = static_cast<uint32_t>(random().Between(1, 4))};
    const ReserveCommand reserve = {
        .queues = {queue}, .max = 2, .holder = {}, .lease = LogDuration::Millis(100)};
    for (const Command& command : commands) {
      propose_(queue, EncodeCommand(command));
      propose_(queue, EncodeCommand({.request = {}, .body = step}));
    }
    propose_(queue, Encode(queue, {job}, QueueRevision()).Finish());
    for (const CommandBody& body : std::initializer_list<CommandBody>{reserve, step, reserve}) {
      propose_(queue, EncodeCommand({.request = {}, .body = body}));
    }
  }
  RequireInOrder(std::move(commands), std::move(done));
}

EnqueueEncoder MessageClient::Encode(std::string_view queue, const std::vector<JobSpec>& jobs,
                                     QueueRevision revision) {
  EnqueueEncoder command(client_->NewRequest(), queue, 0);
  command.RequireRevision(revision);
  for (const JobSpec& job : jobs) {
    const std::string body = absl::StrCat(++bodies_);
    PayloadView payload;
    payload.body = body;
    payload.group = job.group;
    command.Add(job, payload);
  }
  return command;
}

void MessageClient::Send(const std::string& queue, const std::vector<JobSpec>& jobs,
                         QueueRevision revision, PatientClient::OnOutcome done) {
  client_->Enqueue(queue, Encode(queue, jobs, revision),
                   [this, done = std::move(done)](const Outcome& outcome) {
                     if (outcome.code == OutcomeCode::kOk) ++client_->stats().acknowledged;
                     done(outcome);
                   });
}

void MessageClient::Receive(const std::string& queue, Handler handle, Done done) {
  const auto received = [this, handle = std::move(handle),
                         done = std::move(done)](const ExecuteResult& result) {
    LeaseRefs leases;
    for (const Grant& grant : result.outcome.grants) {
      leases.push_back({grant.job.id, grant.job.token});
    }
    if (!leases.empty()) {
      random().Chance(1, 12) ? Submit(ReturnUndeliveredCommand{leases}) : handle(leases);
    }
    done();
  };
  const LogDuration lease = is_stopping_ ? LogDuration::Millis(500)
                                         : PickMillis({40, 100, kShortLeaseMax.count() / 1000});
  ReserveRequest request;
  request.queues = {queue};
  request.max = static_cast<uint32_t>(random().Between(1, 5));
  request.wait = absl::Microseconds(kLongPoll.count());
  request.lease = lease;
  request.defers_letters = true;
  client_->TryCall([&request](Engine* engine,
                              ExecuteDone answer) { engine->Reserve(request, std::move(answer)); },
                   kLongPoll, received);
}

void MessageClient::Fail(const LeaseRefs& leases) {
  ReleaseCommand release;
  release.leases = leases;
  release.mode = ReleaseMode::kFail;
  release.delay = LogDuration();
  Submit(release);
}

void MessageClient::AfterTimeout(Done next) {
  client_->Wait(kShortLeaseMax / 2,
                [this, next = std::move(next)] { client_->Think(kShortLeaseMax, next); });
}

LogDuration MessageClient::PickMillis(std::initializer_list<int64_t> choices) {
  return LogDuration::Millis(choices.begin()[random().Below(choices.size())]);
}

}  // namespace holdfast::sim
