#include "queue/testing/random_defaults.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <variant>

#include "base/check.h"
#include "queue/model/option_table.h"
#include "queue/model/workflow.h"
#include "queue/testing/command_words.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

constexpr std::string_view kFifoQueue = "a.fifo";

// Lines of the command language. OLD and NEW stand for the first and last job of the queue `tale`.
constexpr std::string_view kTales[] = {
    R"(delete-queue tale
enqueue tale key=k unique=done
reserve-job OLD
bury OLD/1
enqueue tale key=k unique=done
kick tale bound=9 from=buried ; skip-doubles
reserve-job NEW
bury NEW/1
kick-job OLD ; skip-doubles
)",
    R"(delete-queue tale
enqueue tale
reserve-job NEW lease=1ms
expire
reserve-job NEW lease=1h
return NEW/2
delete NEW/1 ; lapsed
)",
    R"(options tale group_max_reserved=1 group_failure=wait
group tale g max_reserved=2 ; keep-order
pause tale for=1h
pause tale for=0 ; only-holds
delete-queue tale
)",
    R"(options a.fifo group_max_reserved=1 group_failure=wait
enqueue a.fifo group=g , x1 ; guarded
enqueue a.fifo group=g , x1 ; guarded whole
enqueue tale digest=256 ; request=77 guarded
enqueue tale digest=512 ; request=77 guarded
)",
    R"(delete-queue tale
options tale dead_letter_queue=tale-dead retry=1:0:0:100
enqueue tale , x1
reserve tale max=2 lease=1ms ; defer-letters
expire
delete NEW/1 ; late
reserve tale
)",
    R"(options tale max_reserved=1
enqueue tale
reserve-job NEW lease=1h
purge tale ; await-leases
delete-queue tale
)",
    R"(options tale retry=0:1s:9s:200
enqueue tale lease=1h
reserve-job NEW
release NEW/1 ; back-off
reserve-job NEW
release NEW/2 ; back-off
reserve-job NEW
release NEW/3 ; back-off
)",
    R"(delete-queue tale
enqueue tale key=k unique=naming window=1h , lease=1h
reserve-job OLD
reserve-job NEW
delete-job OLD cancel
complete NEW/1 , tale key=k unique=naming
enqueue tale key=m unique=naming window=1h
move tale ready NEW:tale-dead
enqueue tale key=a unique=naming window=1h delay=1h
batch tale b , key=m unique=naming , key=m unique=naming , key=a unique=naming
cancel-batch tale b
)"};

// Few enough to collide. They differ in the bits that a KeyNote keeps.
uint64_t FewDigests(Prng* prng) { return prng->Between(1, 2) << 8; }

LogDuration SomeSeconds(Prng* prng, uint64_t least, uint64_t most) {
  return LogDuration::Seconds(static_cast<int64_t>(prng->Between(least, most)));
}

}  // namespace

const Job* RandomDefaults::JobThat(const std::function<bool(const Job&)>& fits) {
  const Job* found = nullptr;
  uint64_t seen = 0;
  for (const auto& [id, job] : oracle_.jobs()) {
    if (fits(job) && prng_.Below(++seen) == 0) found = &job;
  }
  return found;
}

std::string_view RandomDefaults::QueueOf(const Job& job) const {
  return Intern(oracle_.QueueNameOf(job));
}

void RandomDefaults::MakeLate(LeaseRef* lease) {
  if (prng_.Chance(3, 4)) return;
  const bool wants_older = prng_.Chance(1, 2);
  const Job* const job = JobThat([&](const Job& any) {
    const LeaseToken token = oracle_.LapsedTokenOf(any);
    if (wants_older && token != LeaseToken()) return token != any.token || IsBuried(any);
    return any.timeouts + any.losses > 0 || token != LeaseToken() ||
           (any.state == JobState::kReserved && any.due <= oracle_.now());
  });
  if (job == nullptr) return;
  const uint64_t back = prng_.Chance(1, 6) ? 1 : job->undelivered;
  *lease = {job->id, LeaseToken(job->token.value() - back)};
}

void RandomDefaults::VaryKey(JobSpec* spec) {
  if (ParentInKey(spec->dedup_key) != JobId() || prng_.Chance(2, 3)) return;
  spec->dedup_key = Intern("n" + std::to_string(prng_.Below(5)));
  spec->dedup_scope = prng_.Chance(1, 4) ? DedupScope::kDone : DedupScope::kNaming;
  if (prng_.Chance(3, 4)) spec->dedup_window = LogDuration();
  if (prng_.Chance(3, 4)) spec->on_repeat = OnRepeat::kKeep;
  (prng_.Chance(1, 2) ? spec->payload_digest : spec->content_digest) = FewDigests(&prng_);
  // Such a job waits for longer than the default window.
  if (prng_.Chance(1, 4)) spec->delay = SomeSeconds(&prng_, 500, 2000);
}

void RandomDefaults::VaryOptions(PutQueueOptionsCommand* put) {
  put->options.cancel_mode = static_cast<CancelMode>(prng_.Chance(1, 2) ? 2 : prng_.Below(2));
  if (prng_.Chance(3, 4)) put->options.dedup_window = kDefaultDedupWindow;
  if (prng_.Chance(1, 2)) put->fields |= kFieldDedupWindow;
  if (prng_.Chance(1, 10)) put->queue = kFifoQueue;
}

void RandomDefaults::Guard(EnqueueCommand* enqueue, Command* command) {
  if (enqueue->edits == JobId()) {
    for (JobSpec& spec : enqueue->jobs) VaryKey(&spec);
    if (!enqueue->batch.has_value() && prng_.Chance(1, 30)) enqueue->queue = kFifoQueue;
  }
  for (JobSpec& spec : enqueue->jobs) {
    spec.or_queue_window = enqueue->pending.none() && spec.dedup_window.micros() % 3 == 1;
  }
  RequestIdentity& request = command->request;
  if (request.in_series()) return;
  if (enqueue->edits == JobId() && !enqueue->batch.has_value() && prng_.Chance(1, 8)) {
    for (JobSpec& spec : enqueue->jobs)
      spec.restore_key = Intern("r" + std::to_string(prng_.Below(200)));
  }
  Rejections& rejects = command->rejects;
  rejects.is_guarded = prng_.Chance(3, 4);
  rejects.is_whole = prng_.Chance(1, 2);
  if (rejects.is_guarded && prng_.Chance(1, 4)) {
    rejects.accepted = static_cast<uint32_t>(prng_.Below(1 << kWarningCauses));
  }
  if (request.has_digest() && !request.in_slot() && prng_.Chance(1, 2)) {
    request.lifetime = SomeSeconds(&prng_, 301, 900);
    for (JobSpec& spec : enqueue->jobs) spec.content_digest = FewDigests(&prng_);
  }
}

void RandomDefaults::PassOwnKey(CompleteCommand* complete) {
  const Job* const job = oracle_.FindJob(complete->held.job);
  if (job == nullptr || !HoldsKey(*job) || IsChild(*job)) return;
  for (AddressedJob& next : complete->follow_ups) {
    if (next.role != JobRole::kPlain || prng_.Chance(1, 4)) continue;
    next.queue = QueueOf(*job);
    next.spec.dedup_key = Intern(oracle_.KeyOf(*job));
    if (prng_.Chance(3, 4)) next.spec.dedup_scope = DedupScope::kNaming;
    next.spec.payload_digest = prng_.Chance(1, 4) ? job->payload_digest : FewDigests(&prng_);
  }
}

void RandomDefaults::RepeatKey(const Job& job, CommandBody* body) {
  JobSpec spec;
  spec.dedup_key = Intern(oracle_.KeyOf(job));
  spec.dedup_scope = job.key_scope;
  spec.payload_digest = job.payload_digest;
  spec.content_digest = prng_.Chance(1, 2) ? 0 : FewDigests(&prng_);
  if (job.state == JobState::kDelayed && job.due > oracle_.now() && job.delay > LogDuration()) {
    const LogDuration left = std::min(job.due - oracle_.now(), job.delay);
    spec.delay = std::max(LogDuration(), left - SomeSeconds(&prng_, 0, 7));
  }
  EnqueueCommand enqueue = {QueueOf(job), {spec}};
  if (prng_.Chance(1, 5)) enqueue.batch = BatchChange{Intern("n" + std::to_string(prng_.Below(9)))};
  *body = enqueue;
}

void RandomDefaults::MeetRareRule(CommandBody* body) {
  const uint64_t dice = prng_.Below(8);
  if (dice == 0 && !cancelled_key_.empty()) {
    JobSpec spec;
    spec.dedup_key = cancelled_key_;
    spec.dedup_scope = DedupScope::kNaming;
    *body = EnqueueCommand{cancelled_queue_, {spec}};
    return;
  }
  const Job* const job = JobThat([&](const Job& any) {
    if (dice == 7) return oracle_.LapsedTokenOf(any) != LeaseToken() || any.releases > 0;
    return !oracle_.KeyOf(any).empty() && (dice < 5 || IsBuried(any));
  });
  if (job == nullptr) return;
  const LeaseRef lease = {job->id, job->token};
  if (dice == 1) {
    cancelled_queue_ = QueueOf(*job);
    cancelled_key_ = Intern(oracle_.KeyOf(*job));
    *body = DeleteJobCommand{{job->id}, ReservedJobs::kCancel};
  } else if (dice == 2 || dice == 5) {
    RepeatKey(*job, body);
  } else if (dice == 6) {
    *body = KickJobsCommand{{job->id}};
  } else if (job->state != JobState::kReserved) {
    *body = ReserveJobCommand{job->id, Holder(), LogDuration::Seconds(20)};
  } else if (dice == 7) {
    *body = ReleaseCommand{{lease}, ReleaseMode::kReturn, {}, {}};
  } else {
    *body = CompleteCommand{.held = lease, .follow_ups = {{.bytes = "next"}}};
    std::get<CompleteCommand>(*body).follow_ups[0].queue = QueueOf(*job);
  }
}

std::optional<Command> RandomDefaults::NextOfTale() {
  if (tale_.empty() && prng_.Chance(1, 40)) tale_ = kTales[prng_.Below(std::size(kTales))];
  if (tale_.empty()) return std::nullopt;
  std::string line(tale_.substr(0, tale_.find('\n')));
  tale_.remove_prefix(line.size() + 1);
  JobId first;
  JobId last;
  for (const auto& [id, job] : oracle_.jobs()) {
    if (oracle_.QueueNameOf(job) != "tale") continue;
    if (first == JobId()) first = id;
    last = id;
  }
  for (const auto& [word, id] : {std::pair("OLD", first), std::pair("NEW", last)}) {
    const size_t at = line.find(word);
    if (at != std::string::npos) line.replace(at, 3, std::to_string(id.value()));
  }
  std::string error;
  std::optional<Command> command = ParseCommand(line, &error);
  CHECK(command.has_value());
  return command;
}

void RandomDefaults::AddTo(Command* command) {
  CommandBody& body = command->body;
  if (std::holds_alternative<ExpireCommand>(body)) return;
  if (prng_.Chance(1, 6)) {
    MeetRareRule(&body);
    if (std::holds_alternative<EnqueueCommand>(body)) command->scope = {};
  }
  if (auto* const enqueue = std::get_if<EnqueueCommand>(&body)) Guard(enqueue, command);
  if (auto* const put = std::get_if<PutQueueOptionsCommand>(&body)) VaryOptions(put);
  auto* const complete = std::get_if<CompleteCommand>(&body);
  if (complete != nullptr && complete->mode < CompleteMode::kSuspend) {
    if (!complete->successor.has_value()) MakeLate(&complete->held);
    PassOwnKey(complete);
  }
  const auto vary = [this]([[maybe_unused]] auto& c) {
    if constexpr (requires { c.rule; }) {
      for (LeaseRef& lease : c.leases) MakeLate(&lease);
    }
    WithSwitch(c, [this](const char*, bool& flag) { flag = prng_.Chance(2, 3); });
  };
  std::visit(vary, body);
}

}  // namespace holdfast
