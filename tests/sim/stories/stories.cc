#include "tests/sim/stories/stories.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "queue/model/command.h"
#include "queue/model/labels.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

constexpr LogDuration kStoryTtl = LogDuration::Seconds(int64_t{100} * 86'400);

LeaseRefs StoryLease(const Job& job) { return {LeaseRef{job.id, job.token}}; }

PutQueueOptionsCommand StoryOptions(std::string_view queue, uint32_t max_attempts) {
  PutQueueOptionsCommand put;
  put.queue = queue;
  put.options.retry.max_attempts = max_attempts;
  put.options.dead_letter_must_exist = true;
  put.options.dead_letter_chain = true;
  return put;
}

// Releases the job that was taken last as failed.
void FailInStory(Story* story) {
  story->Do([](const Story::Seen& seen) {
    ReleaseCommand release;
    release.leases = StoryLease(seen.grants.back());
    release.mode = ReleaseMode::kFail;
    release.rule = LeaseRule::kLatest;
    return release;
  });
}

void DeleteLateInStory(size_t grant, OutcomeCode code, Story* story) {
  const auto make = [grant](const Story::Seen& seen) {
    return DeleteCommand{.leases = StoryLease(seen.grants[grant]), .rule = LeaseRule::kLatest};
  };
  story->Do(make, code);
}

void TouchLateInStory(LogDuration lease, Story* story) {
  story->Do([lease](const Story::Seen& seen) {
    return TouchCommand{
        .leases = StoryLease(seen.grants.back()), .lease = lease, .rule = LeaseRule::kLatest};
  });
}

// True if the job that was seen stands for all that were taken, and has the payload of the first.
bool KeepsLineage(const Story::Seen& seen) {
  const PayloadView payload = DecodePayload(seen.payload).value();
  const Provenance provenance = DecodeProvenance(payload.provenance).value();
  const JobLineage lineage = LineageOf(seen.job, provenance.origin);
  const Job& first = seen.grants.front();
  return lineage.job == first.id && lineage.created == first.created &&
         lineage.first_started == first.started && first.started != LogTime() &&
         lineage.attempts == seen.grants.size() && TypedBytesOf(payload) > 0 &&
         !provenance.envelope.sender.empty();
}

void WriteRevisionStory(Story* story) {
  const std::string_view queue = story->Queue("a");
  const PutQueueOptionsCommand plain = StoryOptions(queue, 9);
  PutQueueOptionsCommand labelled = plain;
  labelled.options.labels = QueueLabels(QueueLabels::Map{{"team", "mail"}});
  const RequestIdentity first = story->client().NewRequest();
  const RequestIdentity second = story->client().NewRequest();
  story->Rule("a revision lasts until the options change");
  story->Do(labelled);
  story->ReadRevision(queue);
  story->Do(labelled);
  story->Send(queue, {}, first);
  story->Do(PurgeQueueCommand{.queue = queue});
  story->Rule("an old revision is refused");
  if (story->client().random().Chance(1, 2)) {
    story->Do(plain);
  } else {
    story->Do(DeleteQueueCommand{queue});
  }
  story->TakeInVain(queue);
  story->Do(labelled);
  story->Send(queue, {}, second, OutcomeCode::kQueueChanged);
  story->Rule("a request id remembers a success, and not a changed queue");
  story->Send(queue, {}, first);
  story->ReadRevision(queue);
  story->Send(queue, {}, second);
  story->Await(queue, JobState::kReady);
}

void WriteWarningStory(Story* story) {
  const std::string_view queue = story->Queue("a");
  JobSpec doomed;
  doomed.ttl = kStoryTtl;
  doomed.delay = kStoryTtl;
  Rejections rejects;
  rejects.Add(WarningCause::kDelayBeyondTtl);
  const RequestIdentity request = story->client().NewRequest();
  story->Rule("a rejected warning changes nothing");
  story->Send(queue, doomed, request, OutcomeCode::kWarningRejected, rejects);
  story->ReadRevision(queue);
  story->Check([](const Story::Seen& seen) { return seen.revision == QueueRevision(); });
  story->Rule("the repeat of a success is not rejected");
  story->Send(queue, {}, request, OutcomeCode::kOk, rejects);
  story->Send(queue, doomed, request, OutcomeCode::kOk, rejects);
  story->Await(queue, JobState::kReady);
  story->Rule("a warning reaches its caller");
  story->Send(queue, doomed, story->client().NewRequest());
  story->Check([](const Story::Seen& seen) {
    return seen.outcome.replayed || seen.outcome.warnings.size() == 1;
  });
}

void WritePurgeStory(Story* story) {
  const std::string_view queue = story->Queue("a");
  JobSpec spec;
  spec.dedup_key = "key";
  spec.dedup_window = kDedupWindowMax;
  story->Rule("a purge forgets keys if it is asked to");
  story->Send(queue, spec, story->client().NewRequest());
  for (const bool forgets : {false, true, false, true, true, false}) {
    story->Do(PurgeQueueCommand{.queue = queue, .forgets_keys = forgets});
    story->Send(queue, spec, story->client().NewRequest());
    story->Check([forgets](const Story::Seen& seen) {
      return seen.outcome.items[0].deduplicated != forgets;
    });
  }
}

void WriteLateStory(Story* story) {
  const std::string_view queue = story->Queue("a");
  story->Do(StoryOptions(queue, 9));
  story->Send(queue, {}, story->client().NewRequest());
  story->Rule("an attempt fails at most once");
  story->Take(queue);
  TouchLateInStory(LogDuration::Micros(1), story);
  TouchLateInStory(PatientClient::kLongLease, story);
  story->Await(queue, JobState::kReserved);
  FailInStory(story);
  FailInStory(story);
  story->Take(queue);
  story->Check([](const Story::Seen& seen) {
    return seen.grants[1].attempts == 2 && seen.grants[1].failures == 1;
  });
  story->Rule("the first start stays");
  story->Check([](const Story::Seen& seen) {
    return seen.grants[1].first_started == seen.grants[0].started;
  });
  story->Rule("only the last delivered token settles late");
  FailInStory(story);
  DeleteLateInStory(0, OutcomeCode::kLeaseInvalid, story);
  story->Take(queue);
  story->Do([](const Story::Seen& seen) {
    return ReturnUndeliveredCommand{StoryLease(seen.grants.back())};
  });
  DeleteLateInStory(2, OutcomeCode::kLeaseInvalid, story);
  DeleteLateInStory(1, OutcomeCode::kOk, story);
  DeleteLateInStory(1, OutcomeCode::kJobNotFound, story);
}

// A job fails in queue a, and waits as a letter in b. The target of b is c, which is missing.
void BeginLetterStory(Story* story) {
  PutQueueOptionsCommand first = StoryOptions(story->Queue("a"), 1);
  PutQueueOptionsCommand second = StoryOptions(story->Queue("b"), 1);
  first.options.ttl = kStoryTtl;
  first.options.dead_letter_queue = second.queue;
  second.options.dead_letter_queue = story->Queue("c");
  story->Do(first);
  story->Do(second);
  story->Send(first.queue, {}, story->client().NewRequest());
  story->Rule("a letter keeps its lineage");
  story->Take(first.queue);
  FailInStory(story);
  story->Await(second.queue, JobState::kReady);
  story->Check(KeepsLineage);
}

void ExpectOutboxEntryBack(Story* story) {
  story->Rule("an outbox entry without its target comes back");
  story->Await(story->Queue("b"), JobState::kReady);
  story->Check(KeepsLineage);
  story->ReadRevision(story->Queue("c"));
  story->Check([](const Story::Seen& seen) { return seen.revision == QueueRevision(); });
}

void WriteChainStory(Story* story) {
  BeginLetterStory(story);
  story->Take(story->Queue("b"));
  FailInStory(story);
  ExpectOutboxEntryBack(story);
  story->Rule("a chain keeps its lineage");
  story->Do(StoryOptions(story->Queue("c"), 1));
  story->Take(story->Queue("b"));
  FailInStory(story);
  story->Await(story->Queue("c"), JobState::kReady);
  story->Check(KeepsLineage);
}

void WriteExpiryStory(Story* story) {
  PutQueueOptionsCommand put = StoryOptions(story->Queue("a"), 1);
  put.options.dead_letter_queue = story->Queue("b");
  JobSpec spec;
  spec.ttl = LogDuration::Millis(1);
  story->Rule("an expired job comes back buried");
  story->Do(put);
  story->Send(put.queue, spec, story->client().NewRequest());
  story->Await(put.queue, JobState::kBuried);
  story->Check([](const Story::Seen& seen) { return seen.job.is_letter; });
}

void WriteMoveStory(Story* story) {
  const auto move = [story](const char* source, const char* target, bool renews) {
    story->Do([source = story->Queue(source), target = story->Queue(target),
               renews](const Story::Seen& seen) {
      return MoveCommand{.queue = source,
                         .moves = {{seen.job.id, target}},
                         .renews = renews,
                         .existence = Existence::kRequire};
    });
  };
  BeginLetterStory(story);
  move("b", "c", /*renews=*/true);
  ExpectOutboxEntryBack(story);
  story->Rule("a letter that returns has its origin's ttl");
  move("b", "a", /*renews=*/false);
  story->Await(story->Queue("a"), JobState::kReady);
  story->Check([](const Story::Seen& seen) {
    return seen.job.expires == seen.job.created + kStoryTtl && !KeepsLineage(seen);
  });
  story->Rule("a renewed job has its target's ttl");
  move("a", "b", /*renews=*/true);
  story->Await(story->Queue("b"), JobState::kReady);
  story->Check([](const Story::Seen& seen) { return seen.job.expires == LogTime::Never(); });
}

}  // namespace

void WriteStory(uint64_t number, Story* story) {
  constexpr std::array kWriters = {WriteRevisionStory, WritePurgeStory, WriteLateStory,
                                   WriteChainStory,    WriteMoveStory,  WriteExpiryStory,
                                   WriteWarningStory};
  kWriters[number % kWriters.size()](story);
}

}  // namespace holdfast::sim
