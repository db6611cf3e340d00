#include "tests/sim/workflows/inbox_owner.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "queue/model/option_table.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast::sim {
namespace {

constexpr char kKeyNamesJob[] = "a key names its workflow until that ends";
constexpr char kInboxIsKept[] = "a job has exactly its unread messages";
constexpr std::string_view kInboxKey = "key";
constexpr LogDuration kInboxLease = LogDuration::Seconds(2);
constexpr SimTime kInboxThinks{5'000};

JobSpec SpecWithInboxKey() {
  JobSpec spec;
  spec.dedup_key = kInboxKey;
  spec.dedup_scope = DedupScope::kDone;
  return spec;
}

bool HasWarning(const Outcome& outcome, WarningCause cause) {
  return std::ranges::count(outcome.warnings, cause, &CommandWarning::cause) != 0;
}

}  // namespace

void InboxOwner::Start() {
  JobSpec filler;  // lets a limit of one job keep the queue full
  filler.delay = PatientClient::kLongLease;
  client_.Enqueue(queue_, {filler}, [this](const Outcome&) { BeginRound(); });
}

void InboxOwner::BeginRound() {
  is_done_ = rounds_left_-- == 0;
  if (is_done_) return;
  SendSome(random_.Below(3) + (job_ == JobId() ? 1 : 0), [this] { Reserve(); });
}

void InboxOwner::SendSome(uint64_t count, const Then& then) {
  if (count == 0) return then();
  const bool repeats = mails_ > 3 && random_.Chance(1, 4);
  const InboxMail mail = {.id = absl::StrCat(repeats ? mails_ - random_.Below(3) : ++mails_),
                          .has_or_enqueue = job_ == JobId() || random_.Chance(3, 4)};
  SendCommand send = {.queue = queue_, .key = kInboxKey};
  send.step = Keep(EncodeStep({.kind = StepKind::kMessage, .name = "m", .message_id = mail.id}));
  if (mail.has_or_enqueue) {
    PayloadView payload;
    payload.dedup_key = kInboxKey;
    const std::string_view job = Keep(EncodeAddressedJob(queue_, SpecWithInboxKey(), payload));
    send.follow_ups = {DecodeAddressedJob(job).value()};
  }
  client_.Execute(CommandBody(send), [=, this](const Outcome& outcome) {
    NoteSent(mail, outcome);
    SendSome(count - 1, then);
  });
}

void InboxOwner::NoteSent(const InboxMail& mail, const Outcome& outcome) {
  const ItemOutcome item = outcome.items.empty() ? ItemOutcome() : outcome.items.front();
  const bool starts = job_ == JobId();
  client_.Expect(
      outcome.code == OutcomeCode::kOk && (starts ? !item.deduplicated : item.job == job_),
      kKeyNamesJob,
      absl::StrCat("a message for job ", job_.value(), " went to ", item.job.value()));
  job_ = item.job;
  ++client_.stats().acknowledged;
  if (known_ids_.insert(mail.id).second) unread_.push_back({mail.id, mail.has_or_enqueue, starts});
}

void InboxOwner::Reserve() {
  ReserveRequest request;
  request.queues = {queue_};
  request.knows_waits = true;
  request.lease = kInboxLease;
  client_.TryCall(
      [&request](Engine* engine, ExecuteDone done) { engine->Reserve(request, std::move(done)); },
      SimTime(0),
      [this](const ExecuteResult& result) {
        if (!result.status.ok() || result.outcome.grants.empty()) {
          return client_.Think(10 * kInboxThinks, [this] { Reserve(); });
        }
        const Job& job = result.outcome.grants.front().job;
        client_.Expect(job.id == job_, kKeyNamesJob, absl::StrCat("job ", job.id.value(), " runs"));
        held_ = {job.id, job.token};
        steps_.clear();
        // No fault outlasts this lease.
        client_.Execute(TouchCommand{.leases = {held_}, .lease = PatientClient::kLongLease},
                        [this](const Outcome& touched) {
                          if (touched.code != OutcomeCode::kOk) return Reserve();
                          ReadRows([this] { RunHandler(); });
                        });
      });
}

void InboxOwner::ReadRows(const Then& then) {
  const StepListQuery query = {.job = held_.job, .first = static_cast<uint32_t>(steps_.size())};
  client_.Ask(query, [this, then](const StepListResult& page) {
    if (!client_.Expect(!page.jobs.empty(), kKeyNamesJob, "a reserved job is gone")) return;
    for (const std::string& row : page.step_rows) steps_.emplace_back(StepOfRow(row));
    steps_.size() < page.jobs.front().job.kin.steps ? ReadRows(then) : then();
  });
}

void InboxOwner::RunHandler() {
  seen_steps_ = static_cast<uint32_t>(steps_.size());
  restarts_ = 0;
  received_ids_.clear();
  unread_rows_.clear();
  std::vector<std::string> found;
  for (uint32_t row = 0; row < seen_steps_; ++row) {
    const StepView step = DecodeStep(steps_[row]).value();
    restarts_ = std::max(restarts_, step.restarts);
    received_ids_.insert(received_ids_.end(), step.received_ids.begin(), step.received_ids.end());
    if (step.kind != StepKind::kMessage || std::ranges::count(found, step.message_id) != 0 ||
        std::ranges::count(received_ids_, step.message_id) != 0) {
      continue;
    }
    found.emplace_back(step.message_id);
    unread_rows_.push_back(row);
  }
  if (!client_.Expect(std::ranges::equal(found, unread_, {}, {}, &InboxMail::id), kInboxIsKept,
                      absl::StrCat("job ", job_.value(), " has ", absl::StrJoin(found, " ")))) {
    return;
  }
  const size_t received = random_.Below(std::min<size_t>(found.size(), 3) + 1);
  const uint64_t dice = random_.Below(10);
  if (dice == 0) return Cancel();
  if (dice < 4) return Bury();
  dice < 6 ? Restart(received) : Finish(received);
}

// As CatchUpAndExecute. Messages may arrive after the handler's last look at its rows.
void InboxOwner::EndRun(CompleteCommand command, size_t received,
                        const PatientClient::OnOutcome& then) {
  const std::vector<uint32_t> rows(unread_rows_.begin() + static_cast<ptrdiff_t>(received),
                                   unread_rows_.end());
  command.held = held_;
  command.seen_steps = seen_steps_;
  command.unread = 0;
  client_.stats().received_messages += received;
  if (rows.empty()) return client_.Execute(CommandBody(command), then);
  const auto execute = [=, this]() mutable {
    UnreadMessages& unread = readings_.emplace_back(rows, seen_steps_);
    for (const std::string& step : steps_) CHECK(unread.Add(step).ok());
    CHECK(unread.Fill(&command).ok());
    client_.Execute(CommandBody(command), then);
  };
  // A full queue stops no message to a live job.
  SendSome(random_.Below(2), [this, execute] { ReadRows(execute); });
}

void InboxOwner::Restart(size_t received) {
  for (size_t i = 0; i < received; ++i) received_ids_.push_back(unread_[i].id);
  const std::string_view restart =
      Keep(EncodeStep({.kind = StepKind::kRestart,
                       .name = "restart",
                       .restarts = restarts_ + 1,
                       .received_ids = {received_ids_.begin(), received_ids_.end()}}));
  EndRun({.mode = CompleteMode::kSuspend, .steps = {restart}}, received, [=, this](const Outcome&) {
    unread_.erase(unread_.begin(), unread_.begin() + static_cast<ptrdiff_t>(received));
    for (InboxMail& mail : unread_) mail.has_started_job &= received == 0;
    BeginRound();
  });
}

void InboxOwner::Finish(size_t received) {
  LimitJobs(random_.Below(2), [=, this] {
    EndRun({}, received, [=, this](const Outcome& outcome) {
      NoteFinished(received, outcome);
      LimitJobs(0, [this] { BeginRound(); });
    });
  });
}

void InboxOwner::NoteFinished(size_t received, const Outcome& outcome) {
  unread_.erase(unread_.begin(), unread_.begin() + static_cast<ptrdiff_t>(received));
  const size_t dropped = std::erase_if(unread_, [this](const InboxMail& mail) {
    return !mail.has_or_enqueue && known_ids_.erase(mail.id) != 0;
  });
  const bool goes_on =
      !unread_.empty() &&
      (received != 0 || !std::ranges::all_of(unread_, &InboxMail::has_started_job));
  const bool has_successor = outcome.items.size() == 2 && outcome.items[1].job != JobId() &&
                             outcome.items[1].code == OutcomeCode::kOk;
  const std::string name = absl::StrCat("job ", job_.value());
  client_.Expect(has_successor == goes_on, "unread messages start one successor", name);
  const bool drops = dropped != 0 || (!goes_on && !unread_.empty());
  client_.Expect(outcome.replayed || drops == HasWarning(outcome, WarningCause::kMessagesUnread),
                 "dropped messages are reported", name);
  if (!has_successor) return Forget();
  job_ = outcome.items[1].job;
  for (InboxMail& mail : unread_) mail.has_started_job = true;
}

void InboxOwner::Bury() {
  client_.Execute(BuryCommand{.leases = {held_}, .priority = {}}, [this](const Outcome&) {
    SendSome(random_.Below(2), [this] { random_.Chance(1, 2) ? Displace() : Kick(); });
  });
}

// Another job takes the key, and ends before the kick.
void InboxOwner::Displace() {
  client_.Enqueue(queue_, {SpecWithInboxKey()}, [this](const Outcome& outcome) {
    const ItemOutcome& item = outcome.items.at(0);
    if (!client_.Expect(!item.deduplicated && (outcome.replayed ||
                                               HasWarning(outcome, WarningCause::kBuriedKeyTaken)),
                        "an enqueue takes a buried workflow's key with a warning", queue_)) {
      return;
    }
    client_.Execute(DeleteJobCommand{.jobs = {item.job}}, [this](const Outcome&) { Kick(); });
  });
}

void InboxOwner::Kick() {
  CommandBody kick = KickJobsCommand{.jobs = {job_}};
  if (random_.Chance(1, 2)) kick = KickCommand{queue_, 10, KickFrom::kBuried};
  client_.Execute(kick, [this](const Outcome&) { BeginRound(); });
}

void InboxOwner::Cancel() {
  const std::string_view cleanup = Keep(EncodeAddressedJob("cleanups", JobSpec(), PayloadView()));
  const CompleteCommand registers = {
      .held = held_,
      .mode = CompleteMode::kContinue,
      .steps = {Keep(EncodeStep({.kind = StepKind::kOnAbort, .name = "a", .cleanup = cleanup}))}};
  const auto end_lease = [this](const Outcome& outcome) {
    client_.Expect(outcome.items.at(0).is_cancelled, "a cleanup waits for its job's handler",
                   absl::StrCat("job ", job_.value()));
    Forget();
    client_.Execute(DeleteCommand{.leases = {held_}}, [this](const Outcome&) { BeginRound(); });
  };
  client_.Execute(CommandBody(registers), [this, end_lease](const Outcome&) {
    client_.Execute(DeleteJobCommand{.jobs = {job_}, .reserved = ReservedJobs::kCancel}, end_lease);
  });
}

void InboxOwner::LimitJobs(uint64_t jobs, const Then& then) {
  PutQueueOptionsCommand put = {.queue = queue_, .options = {}};
  put.options.max_jobs = jobs;
  put.fields = kFieldOf<&QueueOptions::max_jobs>;
  client_.Execute(CommandBody(put), [then](const Outcome&) { then(); });
}

void InboxOwner::Forget() {
  job_ = JobId();
  unread_.clear();
  known_ids_.clear();
}

}  // namespace holdfast::sim
