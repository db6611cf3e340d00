#include "queue/testing/random_commands.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <type_traits>

#include "base/prng.h"
#include "queue/testing/option_examples.h"
#include "queue/testing/oracle.h"
#include "queue/testing/random_defaults.h"
#include "queue/testing/random_edits.h"
#include "queue/testing/random_history.h"
#include "queue/testing/random_holders.h"
#include "queue/testing/random_pending.h"
#include "queue/testing/random_push.h"
#include "queue/testing/random_travel.h"
#include "queue/testing/random_workflows.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

constexpr LogDuration kTick = LogDuration::Millis(100);

enum class Kind {
  kEnqueue,
  kReserve,
  kReserveJob,
  kDelete,
  kDeleteJob,
  kRelease,
  kTouch,
  kBury,
  kReturn,
  kKick,
  kKickJobs,
  kPause,
  kPurge,
  kOptions,
  kDeleteQueue,
  kCloseHolder,
  kNodeLost,
  kExpire,
  kOpenSession,
  kCloseSession,
  kSettings,
  kClusterRecord,
  kDefaultRetry,
};
constexpr int kKinds = 23;
// In order of Kind; a phase that fills enqueues more, one that drains deletes more.
constexpr int kBalanced[kKinds] = {220, 240, 40, 130, 40, 90, 45, 60, 20, 30, 25, 30,
                                   8,   30,  8,  10,  3,  60, 12, 4,  4,  2,  4};
constexpr int kFilling[kKinds] = {600, 120, 20, 30, 10, 60, 20, 60, 10, 10, 10, 20,
                                  1,   15,  1,  4,  1,  30, 4,  1,  2,  1,  2};
constexpr int kDraining[kKinds] = {60, 400, 60, 350, 60, 40, 20, 10, 10, 40, 40, 10,
                                   10, 10,  4,  10,  3,  60, 4,  2,  2,  1,  2};

class Generator {
 public:
  Generator(uint64_t seed, Expiring expiring)
      : prng_(seed),
        expiring_(expiring),
        oracle_(ShardOfStream(seed).shard, ShardOfStream(seed).shards),
        travel_(&prng_, &oracle_,
                {.queue = [this] { return QueueName(); },
                 .spec = [this] { return Spec(); },
                 .id = [this] { return DrawId(); },
                 .lease = [this] { return DrawLease(); },
                 .failure = [this] { return Failure(); },
                 .arrival = [this](const Job& entry) { return workflows_.ArrivalOf(entry); }}),
        push_(&prng_, &oracle_,
              {.options = [this] { return PutOptions(); },
               .holder = [this] { return DrawHolder(); },
               .lease = [this] { return DrawLease(); },
               .failure = [this] { return Failure(); },
               .follow_ups = [this] { return FollowUps(); }}),
        now_(kTestOrigin) {
    queues_ = 1 + prng_.Below(6);
    holders_ = 1 + prng_.Below(4);
    calm_ = prng_.Chance(1, 2);
    linger_ = Ticks(900);
    // A session that is over keeps its place in the table until its outcomes are collected.
    sessions_max_ = expiring == Expiring::kPromptly ? prng_.Between(1, 6) : 10'000;
    requests_max_ = prng_.Chance(1, 2) ? prng_.Between(1, prng_.Chance(1, 2) ? 5 : 30) : 1'000'000;
    // Half of the streams have groups. Those reach level 6 early.
    if (seed % 2 == 0) groups_ = prng_.Chance(1, 2) ? prng_.Between(1, 5) : prng_.Between(6, 60);
    if (groups_ > 0) queues_ = 1 + prng_.Below(3);
    few_priorities_ = groups_ > 0 && prng_.Chance(2, 3);
    // So do those in which jobs travel: half of each kind.
    travels_ = seed % 4 < 2;
    // And those with records, results and progress: four fifths of each kind.
    records_ = seed % 5 != 0;
    // And those with push queues: three sevenths of each kind.
    pushes_ = seed % 7 < 3;
    // Groups have overrides in half of the streams that have groups, and in a few with travel.
    overrides_ = seed % 4 == 2 || seed % 16 == 0;
    // Every second run of 16 seeds has workflows. Their jobs travel.
    has_workflows_ = seed % 32 >= 16;
    travels_ = travels_ || has_workflows_;
    // The half whose requests always find room goes on to level 8.
    has_level8_ = requests_max_ > 30;
    // The last quarter of each run of 32 seeds has pending jobs, and always goes there.
    has_pending_ = seed % 32 >= 24;
    if (has_pending_) requests_max_ = 1'000'000;
    has_level8_ = has_level8_ || has_pending_;
    has_level9_ = seed % 3 != 0;
    // Most of those at level 9 end at level 10.
    has_level10_ = seed % 5 != 1;
  }

  CommandStream Run(size_t length) {
    Emit({{}, PutSettings()});
    const bool upgrades_early =
        groups_ > 0 || travels_ || pushes_ || (records_ && prng_.Chance(2, 3));
    const size_t level6_at = upgrades_early ? length / 10 : length * 2 / 3;
    // Some streams leave jobs, batches and outbox entries of level 6 to level 7.
    const size_t level7_at = level6_at + (prng_.Chance(1, 3) ? length / 4 : 0);
    for (size_t i = 0; i < length; ++i) {
      if (i % 250 == 0) NextPhase();
      StepTime();
      if (i == (upgrades_early ? length / 20 : length / 2)) {
        Emit({{}, RaiseLevelCommand{FeatureLevel(5), Retry()}});
        Emit({{}, MarkStateCommand{}});
        upgraded_ = true;
      }
      if (i == level6_at) {
        Emit({{}, RaiseLevelCommand{FeatureLevel(6)}});
        level6_ = true;
      }
      if (i == level7_at) RaiseToLevel7();
      if (i == level7_at + length / 20 && has_level8_) {
        Emit({{}, RaiseLevelCommand{FeatureLevel(has_level9_ ? 9 : 8)}});
        level8_ = true;
      }
      if (i == level7_at + length / 4 && UsesLevel9() && has_level10_) RaiseToLevel10();
      CommandBody body = UsesRecords() ? history_.AddedTo(Body()) : Body();
      if (UsesPush()) push_.AddTo(&body);
      if (UsesWorkflows()) workflows_.AddTo(&body);
      if (UsesWorkflows() && level8_) workflows_.AddWaitsTo(&body);
      if (UsesWorkflows() && level8_) workflows_.AddMessagesTo(&body);
      if (UsesWorkflows() && UsesLevel9() && expiring_ == Expiring::kPromptly)
        workflows_.AddSuccessorTo(&body);
      if (level6_) std::visit([this](auto& command) { this->AddConditions(&command); }, body);
      if (auto* const push = std::get_if<SettlePushCommand>(&body); push != nullptr && level8_) {
        if (const LeaseRef next = DrawLease(); next.job != JobId()) push->next = next;
      }
      if (has_pending_ && level8_) AddPendingTo(&body, oracle_, &prng_);
      // What a purge has ended counts as held until it is collected.
      if (UsesLevel9() && expiring_ == Expiring::kPromptly)
        AddHolderCommandTo(&body, oracle_, LevelOfHolders(), &prng_);
      if (level8_) AddEditTo(&body, oracle_, &prng_);
      Command command = Wrap(std::move(body));
      if (level10_) defaults_.AddTo(&command);
      Emit(command);
      if (expiring_ == Expiring::kPromptly) Emit({{}, ExpireCommand{}});
      if (const auto extra = level10_ ? defaults_.NextOfTale() : std::nullopt) {
        Emit(*extra);
        if (expiring_ == Expiring::kPromptly) Emit({{}, ExpireCommand{}});
      }
    }
    Emit({{}, ExpireCommand{}});
    return std::move(stream_);
  }

 private:
  void Emit(const Command& command) {
    stream_.push_back({command, now_});
    const Outcome outcome = oracle_.Apply(command, now_);
    for (const Grant& grant : outcome.grants) {
      leases_.push_back({grant.job.id, grant.job.token});
    }
    for (const ItemOutcome& item : outcome.items) {
      if (item.job != JobId() && (ids_.empty() || ids_.back() < item.job)) {
        ids_.push_back(item.job);
      }
    }
    if (outcome.session != SessionId()) last_session_ = outcome.session.value();
    if (std::holds_alternative<PutClusterRecordCommand>(command.body)) {
      record_version_ = outcome.number.version();
    }
  }

  void RaiseToLevel7() {
    Emit({{}, RaiseLevelCommand{FeatureLevel(7)}});
    level7_ = true;
    travel_.UseLevel7();
    if (UsesTravel()) Emit({{}, travel_.PutOutbox()});
    // Later options change these only now and then.
    for (uint64_t n = 0; n < queues_; ++n) {
      PutQueueOptionsCommand put = PutOptions();
      put.fields &= ~kFirstLevelOptionFields | kFieldRetry | kFieldMaxBytes;
      put.fields |= kFieldOf<&QueueOptions::cancel_mode>;
      if (UsesTravel()) put.fields |= kFieldOf<&QueueOptions::dead_letter_queue>;
      Emit({{}, put});
      if (expiring_ == Expiring::kPromptly) Emit({{}, ExpireCommand{}});
    }
  }

  void RaiseToLevel10() {
    // A purged job's key ends by the level at which the machine collects the job.
    Emit({{}, ExpireCommand{}});
    Emit({{}, RaiseLevelCommand{FeatureLevel(10)}});
    level10_ = true;
  }

  void NextPhase() {
    const int* const phases[] = {kBalanced, kBalanced, kFilling, kDraining};
    weights_ = phases[prng_.Below(4)];
  }

  void StepTime() {
    const LogTime before = now_;
    const uint64_t dice = prng_.Below(100);
    if (dice < 50) return;
    if (dice < 90) {
      now_ = now_ + LogDuration::Micros(kTick.micros() * prng_.Between(1, 5));
    } else if (dice < 98) {
      now_ = now_ + LogDuration::Micros(kTick.micros() * prng_.Between(10, 100));
    } else if (dice < 99 || calm_) {
      now_ = now_ + LogDuration::Seconds(prng_.Between(10, 90));
    } else {
      now_ = now_ + LogDuration::Seconds(prng_.Between(60, 900));
    }
    if (expiring_ == Expiring::kPromptly && now_ != before) Emit({{}, ExpireCommand{}});
  }

  Kind DrawKind() {
    int total = 0;
    for (int i = 0; i < kKinds; ++i) total += weights_[i];
    auto dice = static_cast<int>(prng_.Below(static_cast<uint64_t>(total)));
    for (int i = 0; i < kKinds; ++i) {
      if (dice < weights_[i]) return static_cast<Kind>(i);
      dice -= weights_[i];
    }
    return Kind::kEnqueue;
  }

  Command Wrap(CommandBody body) {
    Command command{{}, std::move(body)};
    if (std::holds_alternative<ExpireCommand>(command.body)) return command;
    if (Newer(20)) command.scope = "a,b*,se*";
    // A large outcome weighs more among the remembered requests.
    const auto* const reserve = std::get_if<ReserveCommand>(&command.body);
    const auto* const enqueue = std::get_if<EnqueueCommand>(&command.body);
    const bool is_large = (reserve != nullptr && reserve->max >= 8) ||
                          (enqueue != nullptr && enqueue->jobs.size() >= 34);
    const uint64_t dice = prng_.Below(is_large ? 12 : 100);
    if (dice < 6) {
      command.request.digest_low = prng_.Between(1, 40);
      command.request.digest_high = prng_.Below(2);
      if (prng_.Chance(1, 2)) command.request.lifetime = LogDuration::Seconds(prng_.Between(1, 60));
      if (level6_ && command.request.digest_low <= 10) {
        command.request.sequence = std::exchange(command.request.digest_low, 41);
      } else if (level7_ && command.request.digest_low > 34) {
        command.request.slot = {2, command.request.digest_high, command.request.digest_low - 34};
      } else if (level8_ && has_level9_ && enqueue != nullptr) {
        command.request.digest_low = 11;  // so that enqueues reuse their ids
      }
    } else if (dice < 11 && last_session_ != 0) {
      const uint64_t newest = last_session_ + (prng_.Chance(1, 20) ? 1 : 0);
      command.request.session = SessionId(prng_.Between(newest < 3 ? 1 : newest - 2, newest));
      if (prng_.Chance(3, 4)) ++session_sequence_;
      const uint64_t back = prng_.Below(4);
      command.request.sequence = session_sequence_ > back ? session_sequence_ - back : 1;
      const uint64_t floor_back = prng_.Between(2, 12);
      command.request.floor = session_sequence_ > floor_back ? session_sequence_ - floor_back : 0;
    }
    return command;
  }

  template <class Any>
  void AddConditions([[maybe_unused]] Any* command) {
    if constexpr (requires { command->rule; }) {
      if ((std::is_same_v<Any, BuryCommand> && !UsesLevel9()) || prng_.Chance(2, 3)) return;
      command->rule = LeaseRule::kLatest;
      for (LeaseRef& lease : command->leases) lease = DrawLateLease();
      if (!std::is_same_v<Any, DeleteCommand> || !level7_ || prng_.Chance(1, 2)) return;
      command->rule = LeaseRule::kIssued;
      for (LeaseRef& lease : command->leases) {
        const Job* const job = DrawJob();
        if (job == nullptr) continue;
        const uint64_t above = job->token.value() + 1;
        lease = {job->id, LeaseToken(above - std::min<uint64_t>(above, prng_.Below(4)))};
      }
    } else if constexpr (requires { command->notes_start; }) {
      command->notes_start = prng_.Chance(1, 3);
      if (command->queues.size() == 1) command->revision = DrawRevision(command->queues[0]);
    } else if constexpr (requires { command->revision.value(); }) {
      command->revision = DrawRevision(command->queue);
    } else if constexpr (requires { command->forgets_keys; }) {
      command->forgets_keys = prng_.Chance(1, 2);
    }
  }
  ConfigureQueueCommand Retime() {
    const auto seconds = [this](uint64_t end) {
      return LogDuration::Seconds(static_cast<int64_t>(prng_.Below(end)));
    };
    ConfigureQueueCommand configure = {.queue = QueueName(), .retimes_ttl = prng_.Chance(2, 3)};
    if (prng_.Chance(3, 4)) {
      configure.fields = kFieldTtl;
      configure.options.ttl = prng_.Chance(1, 4) ? LogDuration() : seconds(200);
    }
    if (prng_.Chance(1, 2)) configure.delay_change = DelayChange{seconds(30), seconds(20)};
    return configure;
  }
  // Mostly none. Else the queue's, or the one that was drawn last.
  QueueRevision DrawRevision(std::string_view name) {
    if (prng_.Chance(5, 6)) return QueueRevision();
    QueueRecord queue;
    if (prng_.Chance(3, 4) && oracle_.FindQueue(name, &queue)) revision_ = RevisionOf(queue);
    return revision_;
  }
  LeaseRef DrawLateLease() {
    for (int tries = 0; tries < 10; ++tries) {
      const Job* job = DrawJob();
      if (job == nullptr || job->token == LeaseToken()) continue;
      if (job->state == JobState::kReserved && now_ < job->due) continue;
      const bool is_older = prng_.Chance(1, job->undelivered > 0 ? 2 : 8);
      return {job->id, LeaseToken(job->token.value() - (is_older ? 1 : 0))};
    }
    return DrawLease();
  }

  // Whether to use a feature of a later level, once in `n` times.
  bool Newer(uint64_t n) { return upgraded_ && prng_.Chance(1, n); }

  bool UsesGroups() const { return level6_ && groups_ > 0; }
  bool UsesTravel() const { return level6_ && travels_; }
  bool UsesRecords() const { return level6_ && records_; }
  bool UsesPush() const { return level6_ && pushes_; }
  bool UsesWorkflows() const { return level7_ && has_workflows_; }
  // Some groups are much busier than others.
  std::string_view GroupName() {
    if (!UsesGroups() || prng_.Chance(1, 5)) return {};
    return Intern("g" + std::to_string(prng_.Below(prng_.Between(1, groups_))));
  }
  std::string_view QueueName() {
    static constexpr std::string_view kNames[] = {"a", "b", "c", "d", "e", "f", "g"};
    if (prng_.Chance(1, 200)) return prng_.Chance(1, 2) ? "never" : "seldom";
    return kNames[prng_.Below(queues_)];
  }
  Holder DrawHolder() {
    if (prng_.Chance(1, 3)) return Holder();
    const NodeId node(prng_.Between(1, 2));
    const uint64_t incarnation = incarnation_ - prng_.Below(2);
    const uint64_t n = holder_base_ + prng_.Below(holders_);
    return VariedHolder({node, incarnation, n}, UsesLevel9() ? LevelOfHolders() : kFirstLevel);
  }
  FeatureLevel LevelOfHolders() const { return level10_ ? kLevelOfTakeovers : kLevelOfSlots; }
  bool UsesLevel9() const { return level8_ && has_level9_; }
  LogDuration Ticks(uint64_t most) {
    return LogDuration::Micros(kTick.micros() * static_cast<int64_t>(prng_.Between(1, most)));
  }
  // 0 two times out of three.
  LogDuration MaybeTicks(uint64_t most) { return prng_.Chance(1, 3) ? Ticks(most) : LogDuration(); }
  uint32_t Priority() {
    static constexpr uint32_t kPriorities[] = {0, 1, 1023, 1024, 5000, UINT32_MAX};
    return kPriorities[few_priorities_ && prng_.Chance(7, 8) ? 3 : prng_.Below(6)];
  }
  // A job that exists, of any age; nullptr if there is none.
  const Job* DrawJob() {
    const std::map<JobId, Job>& jobs = oracle_.jobs();
    if (jobs.empty()) return nullptr;
    const uint64_t span = jobs.rbegin()->first.value() - jobs.begin()->first.value() + 1;
    const auto it = jobs.lower_bound(JobId(jobs.begin()->first.value() + prng_.Below(span)));
    return &it->second;
  }
  JobId DrawId() {
    const Job* job = prng_.Chance(3, 4) ? DrawJob() : nullptr;
    if (job != nullptr) return job->id;
    if (ids_.empty() || prng_.Chance(1, 40)) return JobId(prng_.Below(100'000));
    // Any recent one; seldom any at all.
    const size_t reach = prng_.Chance(1, 10) ? ids_.size() : std::min<size_t>(ids_.size(), 60);
    return ids_[ids_.size() - 1 - prng_.Below(reach)];
  }
  LeaseRef DrawLease() {
    const bool maybe_over = prng_.Chance(1, 8);
    for (int tries = prng_.Chance(3, 4) ? 25 : 0; tries > 0; --tries) {
      const Job* job = DrawJob();
      if (job == nullptr || job->state != JobState::kReserved) continue;
      if (maybe_over || now_ < job->due) return {job->id, job->token};
    }
    if (leases_.empty()) return {DrawId(), LeaseToken(1)};
    // Most often one that is thought to be held still, which is then forgotten half of the time.
    const size_t reach = std::min<size_t>(leases_.size(), 40);
    const size_t at = leases_.size() - 1 - prng_.Below(reach);
    LeaseRef lease = leases_[at];
    if (prng_.Chance(1, 2)) leases_.erase(leases_.begin() + static_cast<std::ptrdiff_t>(at));
    if (prng_.Chance(1, 20)) lease.token = LeaseToken(lease.token.value() + prng_.Below(3) - 1);
    return lease;
  }
  uint64_t BatchSize() {
    if (prng_.Chance(1, 200)) return 100;
    return prng_.Chance(3, 4) ? 1 : prng_.Between(2, 8);
  }
  LeaseRefs DrawLeases() {
    LeaseRefs leases;
    for (uint64_t n = BatchSize(); n > 0; --n) leases.push_back(DrawLease());
    return leases;
  }
  template <class Ids>
  void DrawIds(Ids* ids) {
    for (uint64_t n = BatchSize(); n > 0; --n) ids->push_back(DrawId());
  }

  std::vector<AddressedJob> FollowUps() {
    std::vector<AddressedJob> jobs(UsesTravel() ? prng_.Below(3) : 0);
    for (AddressedJob& job : jobs) job = travel_.FollowUp();
    return jobs;
  }

  CommandBody Body() {
    if (level7_ && prng_.Chance(1, 50)) return Retime();
    if (level7_ && overrides_ && prng_.Chance(1, 12)) return UpdateGroup();
    if (UsesWorkflows() && prng_.Chance(2, 5)) {
      return prng_.Chance(1, 4) ? travel_.Ship() : workflows_.Draw();
    }
    if (UsesPush() && prng_.Chance(1, 4)) return push_.Draw();
    if (UsesTravel() && prng_.Chance(1, 3)) return travel_.Draw();
    if (Newer(15)) return ScheduleCommand();
    if (Newer(60)) return PutCatalog();
    const Kind kind = DrawKind();
    switch (kind) {
      case Kind::kEnqueue:
        return Enqueue();
      case Kind::kReserve:
        return Reserve();
      case Kind::kReserveJob:
        return ReserveJobCommand{DrawId(), DrawHolder(), MaybeTicks(50)};
      case Kind::kDelete:
        return DeleteCommand{DrawLeases()};
      case Kind::kDeleteJob:
        return DeleteJob();
      case Kind::kRelease:
        return Release();
      case Kind::kTouch:
        return TouchCommand{DrawLeases(), MaybeTicks(100)};
      case Kind::kBury:
        return Bury();
      case Kind::kReturn:
        return ReturnUndeliveredCommand{DrawLeases()};
      default:
        return OtherBody(kind);
    }
  }

  CommandBody OtherBody(Kind kind) {
    switch (kind) {
      case Kind::kKick:
        return KickCommand{QueueName(), static_cast<uint32_t>(prng_.Between(1, 6)),
                           static_cast<KickFrom>(prng_.Below(3))};
      case Kind::kKickJobs: {
        KickJobsCommand kick;
        DrawIds(&kick.jobs);
        return kick;
      }
      case Kind::kPause:
        return Pause();
      case Kind::kPurge:
        return PurgeQueueCommand{
            QueueName(), static_cast<uint8_t>(prng_.Chance(1, 2) ? 0xf : prng_.Between(1, 15))};
      case Kind::kOptions:
        return PutOptions();
      case Kind::kDeleteQueue:
        return DeleteQueueCommand{QueueName()};
      case Kind::kCloseHolder:
        return CloseHolder();
      case Kind::kNodeLost:
        return NodeLost();
      case Kind::kOpenSession:
        session_sequence_ = 0;
        return OpenSessionCommand{LogDuration::Seconds(prng_.Between(1, 90))};
      case Kind::kCloseSession:
        return CloseSessionCommand{SessionId(prng_.Between(1, last_session_ + 1))};
      case Kind::kSettings:
        return PutSettings();
      case Kind::kClusterRecord:
        return PutClusterRecord();
      case Kind::kDefaultRetry:
        return PutDefaultRetryCommand{Retry()};
      default:
        return ExpireCommand{static_cast<uint32_t>(prng_.Between(1, 20)),
                             Newer(2) ? DueOrder::kNewestFirst : DueOrder::kOldestFirst};
    }
  }

  CommandBody Enqueue() {
    EnqueueCommand enqueue;
    enqueue.queue = QueueName();
    for (uint64_t n = BatchSize(); n > 0; --n) enqueue.jobs.push_back(Spec());
    return enqueue;
  }
  JobSpec Spec() {
    static constexpr std::string_view kKeys[] = {"k1", "k2", "k3", "k4", "k5", "k6"};
    JobSpec spec;
    spec.priority = Priority();
    spec.group = GroupName();
    spec.delay = MaybeTicks(60);
    spec.lease = MaybeTicks(60);
    spec.ttl = prng_.Chance(1, 6) ? Ticks(200) : LogDuration();
    if (prng_.Chance(1, 20)) spec.ttl = LogDuration::Max();
    if (prng_.Chance(1, 6)) spec.dedup_key = kKeys[prng_.Below(6)];
    if (Newer(3)) MakeUnique(&spec);
    spec.payload_size_bytes = static_cast<uint32_t>(prng_.Below(100));
    if (Newer(8)) spec.payload_size_bytes = static_cast<uint32_t>(prng_.Between(1, 4) << 20);
    spec.payload_digest = prng_.Next();
    if (prng_.Chance(1, 20)) spec.dedup_window = Ticks(300);
    spec.buried = prng_.Chance(1, 20);
    if (prng_.Chance(1, 30)) spec.past = Past();
    if (UsesRecords()) history_.AddTo(&spec);
    return spec;
  }
  void MakeUnique(JobSpec* spec) {
    spec->dedup_key = Intern("k" + std::to_string(prng_.Below(prng_.Chance(1, 2) ? 7 : 200)));
    spec->dedup_scope = static_cast<DedupScope>(prng_.Below(3));
    spec->on_repeat = static_cast<OnRepeat>(prng_.Below(2));
    if (!level8_ || prng_.Chance(1, 2)) return;
    spec->dedup_scope = DedupScope::kNaming;
    if (prng_.Chance(1, 2)) spec->dedup_window = Ticks(5);
  }
  CommandBody ScheduleCommand() {
    const std::string_view queue = QueueName();
    const std::string_view name = prng_.Chance(1, 4) ? "x" : "y";
    if (prng_.Chance(1, 8)) return DeleteScheduleCommand{queue, name};
    const auto found = oracle_.schedules().find({std::string(queue), std::string(name)});
    ScheduleRow seen = found == oracle_.schedules().end() ? ScheduleRow() : found->second;
    if (prng_.Chance(1, 10)) ++seen.version;
    if (prng_.Chance(1, 10)) seen.next = now_;
    const LogTime next = now_ + Ticks(200);
    if (seen.version == 0 || prng_.Chance(1, 6)) {
      return PutScheduleCommand{queue,         name,         QueueName(), next,
                                MaybeTicks(9), seen.version, seen.next};
    }
    TickCommand tick = {queue, name, seen.version, seen.next, next, MaybeTicks(9), prng_.Below(3)};
    tick.tick = seen.next;
    if (prng_.Chance(1, 8)) return tick;
    JobSpec& job = tick.job.emplace();
    job.group = GroupName();
    if (prng_.Chance(1, 2)) MakeUnique(&job);
    if (UsesRecords()) history_.AddTo(&job);
    return tick;
  }
  CommandBody PutCatalog() {
    static constexpr std::string_view kKeys[] = {"token/a", "token/b", "task/a", "plain"};
    PutCatalogCommand put;
    for (uint64_t n = prng_.Between(1, 2); n > 0; --n) {
      CatalogWrite& write = put.writes.emplace_back();
      write.key = kKeys[prng_.Below(4)];
      if (prng_.Chance(2, 3)) write.value = QueueName();
      if (prng_.Chance(1, 4)) continue;
      const auto row = oracle_.catalog().find(write.key);
      write.version =
          row == oracle_.catalog().end() || prng_.Chance(1, 4) ? 0 : row->second.version;
    }
    return put;
  }
  // Mostly one that the shard can take.
  JobPast Past() {
    JobPast past;
    const uint64_t last = ids_.empty() ? 1 : ids_.back().value();
    if (prng_.Chance(3, 4)) {
      const uint64_t steps = prng_.Below(5);
      past.id = JobId(last + steps * (prng_.Chance(1, 9) ? 1 : 4));
    }
    const LogDuration ahead = MaybeTicks(50);
    past.created = now_ + (ahead - Ticks(50));
    past.delay = Ticks(100);
    past.reserves = static_cast<uint32_t>(prng_.Below(5));
    past.buries = static_cast<uint32_t>(prng_.Below(5));
    past.kicks = 3;
    past.releases = 2;
    past.timeouts = 1;
    return past;
  }
  CommandBody Reserve() {
    ReserveCommand reserve;
    for (uint64_t n = prng_.Chance(1, 2) ? 1 : prng_.Between(1, 5); n > 0; --n) {
      reserve.queues.push_back(QueueName());
    }
    reserve.max = static_cast<uint32_t>(BatchSize());
    reserve.holder = DrawHolder();
    reserve.lease = MaybeTicks(60);
    if (level7_ && prng_.Chance(1, 12)) reserve.max = static_cast<uint32_t>(prng_.Between(8, 40));
    if (level7_ && prng_.Chance(2, 3)) reserve.turn = static_cast<uint32_t>(prng_.Next());
    return reserve;
  }
  CommandBody DeleteJob() {
    DeleteJobCommand command;
    DrawIds(&command.jobs);
    command.reserved = static_cast<ReservedJobs>(prng_.Below(2));
    if (level7_) command.jobs.push_back(DrawLease().job);
    return command;
  }
  CommandBody Release() {
    ReleaseCommand release;
    release.leases = DrawLeases();
    release.mode = static_cast<ReleaseMode>(prng_.Below(2));
    if (prng_.Chance(1, 2)) release.priority = Priority();
    if (prng_.Chance(1, 3)) release.delay = MaybeTicks(40);
    release.failure = Failure();
    if (Newer(6)) release.hold = Ticks(100);
    if (UsesGroups() && prng_.Chance(1, 4)) release.hold_group = Ticks(200);
    return release;
  }
  CommandBody Bury() {
    BuryCommand bury;
    bury.leases = DrawLeases();
    if (prng_.Chance(1, 2)) bury.priority = Priority();
    bury.failure = Failure();
    return bury;
  }
  FailureText Failure() {
    if (prng_.Chance(1, 3)) return {};
    const auto some = [this](std::string_view text) {
      return text.substr(prng_.Below(text.size() + 1));
    };
    return {some("Timeout"), some("no-answer"), some("send:12"), some("host:7")};
  }
  CommandBody Pause() {
    PauseQueueCommand pause;
    pause.queue = QueueName();
    pause.duration = MaybeTicks(60);
    if (prng_.Chance(1, 10)) pause.duration = LogDuration::Max();
    if (prng_.Chance(1, 3)) pause.existence = Existence::kCreate;
    if (Newer(2)) pause.reason = "deploy";
    return pause;
  }
  // None in one of four cases.
  RetryPolicy Retry() {
    if (prng_.Chance(1, 4)) return RetryPolicy();
    return {static_cast<uint32_t>(prng_.Below(4)), MaybeTicks(20), MaybeTicks(50),
            static_cast<uint32_t>(prng_.Between(1, 10) * 100)};
  }
  PutQueueOptionsCommand PutOptions() {
    PutQueueOptionsCommand put;
    put.queue = QueueName();
    put.fields = static_cast<uint32_t>(prng_.Below(kAllQueueOptionFields + 1));
    QueueOptions& options = put.options;
    options.default_lease = Ticks(100);
    options.retry = Retry();
    options.ttl = prng_.Chance(1, 4) ? Ticks(300) : LogDuration();
    options.on_expiry = static_cast<ExpiryAction>(prng_.Below(2));
    options.max_jobs = prng_.Chance(1, 3) ? prng_.Between(1, 60) : 0;
    // What a purge has ended counts against max_bytes until it is collected.
    const bool capped = expiring_ == Expiring::kPromptly && prng_.Chance(1, 4);
    options.max_bytes = capped ? prng_.Between(1, 3000) : 0;
    options.max_reserved = prng_.Chance(1, 3) ? prng_.Between(1, 8) : 0;
    options.dedup_window = Ticks(300);
    if (!upgraded_) put.fields &= kFirstLevelOptionFields;
    options.alert_age = MaybeTicks(100);
    ForEachOption(kLaterOptionFields, [&](const auto& option) {
      if (prng_.Chance(1, 2)) *option.In(&options) = ExampleIn(option.range, option.Default());
    });
    if (Newer(2)) {
      options.max_rate = {.jobs = static_cast<uint32_t>(prng_.Between(1, 9)),
                          .burst = static_cast<uint32_t>(prng_.Between(1, 4)),
                          .period = Ticks(200)};
    }
    if (!UsesTravel()) put.fields &= ~kFieldOf<&QueueOptions::dead_letter_queue>;
    if (UsesTravel() && prng_.Chance(2, 3)) options.dead_letter_queue = QueueName();
    if (!level6_) put.fields &= ~kLaterOptionFields;
    if (!level7_) put.fields &= OptionFieldsUpTo(FeatureLevel(6));
    if (!level8_) put.fields &= OptionFieldsUpTo(FeatureLevel(7));
    if (!UsesRecords()) put.fields &= ~RandomHistory::kOptionFields;
    if (UsesGroups()) DrawGroupOptions(&put);
    return put;
  }
  void DrawGroupOptions(PutQueueOptionsCommand* put) {
    // The limits of the queue would often hide those of its groups.
    if (prng_.Chance(3, 4)) put->options.max_rate = RateLimit();
    QueueOptions& options = put->options;
    options.group_max_reserved = prng_.Below(4);
    options.group_failure = static_cast<GroupFailure>(prng_.Below(3));
    options.group_runs = prng_.Chance(1, 3);
    if (level7_ && options.group_balance != 0) options.group_balance = prng_.Between(1, 3);
    if (level8_ && options.group_max_jobs != 0) options.group_max_jobs = prng_.Between(1, 6);
    options.group_max_rate = GroupRate();
  }
  RateLimit GroupRate() {
    if (prng_.Chance(1, 2)) return RateLimit();
    return {.jobs = static_cast<uint32_t>(prng_.Between(1, 4)),
            .burst = static_cast<uint32_t>(prng_.Between(1, 3)),
            .period = Ticks(300)};
  }
  UpdateGroupCommand UpdateGroup() {
    UpdateGroupCommand update = {QueueName(), GroupName(), kAllOverrideFields};
    if (!level8_) update.fields = kAllOverrideFields & ~kOverrideMaxJobs;
    if (prng_.Chance(1, 4)) return update;
    update.fields = static_cast<uint8_t>(prng_.Below(update.fields + 1U));
    if (level8_ && prng_.Chance(2, 3)) update.overrides.max_jobs = prng_.Below(6);
    if (prng_.Chance(2, 3)) update.overrides.max_reserved = prng_.Below(4);
    if (prng_.Chance(2, 3)) update.overrides.max_rate = GroupRate();
    update.overrides.paused = prng_.Chance(1, 2);
    if (prng_.Chance(1, 5)) update.groups_max = prng_.Below(4);
    return update;
  }
  CommandBody CloseHolder() {
    Holder holder = DrawHolder();
    if (holder.none()) holder = VariedHolder({NodeId(1), incarnation_, holder_base_}, kFirstLevel);
    if (level6_ && expiring_ == Expiring::kPromptly && prng_.Chance(1, 2)) {
      const Job* job = oracle_.FindJob(DrawLease().job);
      if (job != nullptr && job->last_try && !job->holder.none()) holder = job->holder;
      return CloseHolderCommand{holder, HolderEnd::kLeft};
    }
    // Holders are never reused, so that there are living ones later.
    if (prng_.Chance(2, 3)) holder_base_ += holders_;
    // What a purge has ended counts as held until it is collected.
    const bool lost = expiring_ == Expiring::kPromptly && prng_.Chance(2, 3);
    return CloseHolderCommand{holder, lost ? HolderEnd::kLost : HolderEnd::kOrderly};
  }
  CommandBody NodeLost() {
    const NodeLostCommand lost{NodeId(prng_.Between(1, 2)), incarnation_ - prng_.Below(2)};
    if (prng_.Chance(7, 8)) incarnation_ += 1 + prng_.Below(2);
    return lost;
  }
  CommandBody PutClusterRecord() {
    static constexpr std::string_view kRecords[] = {"a", "b", "the-members"};
    const uint64_t version = prng_.Chance(1, 4) ? prng_.Below(5) : record_version_;
    return PutClusterRecordCommand{version, kRecords[prng_.Below(3)]};
  }

  CommandBody PutSettings() {
    Settings settings;
    settings.requests_max = requests_max_;
    settings.sessions_max = sessions_max_;
    settings.session_outcomes_max = prng_.Between(1, 20);
    settings.queues_max = prng_.Chance(1, 4) ? prng_.Between(1, 5) : 1000;
    // Another linger counts for queues that become idle from then on, and requests and sessions
    // that are over make room one by one, so these stay as they are.
    settings.idle_queue_linger = linger_;
    return PutSettingsCommand{settings};
  }

  Prng prng_;
  const Expiring expiring_;
  Oracle oracle_;
  RandomTravel travel_;
  RandomPush push_;
  RandomHistory history_{&prng_};
  RandomDefaults defaults_{&prng_, &oracle_};
  RandomWorkflows workflows_{&prng_, &oracle_, [this] { return travel_.FollowUp(); }};
  LogTime now_;
  uint64_t queues_ = 1;
  uint64_t holders_ = 1;
  uint64_t groups_ = 0;
  bool few_priorities_ = false;
  bool travels_ = false;
  bool records_ = false;
  bool pushes_ = false;
  bool overrides_ = false;
  bool has_workflows_ = false;
  bool has_pending_ = false;
  bool calm_ = false;
  bool upgraded_ = false;  // to feature level 5
  bool level6_ = false;
  bool level7_ = false;
  bool has_level9_ = false;  // only with has_level8_
  bool has_level8_ = false;
  bool level8_ = false;
  bool has_level10_ = false;  // only with level 9
  bool level10_ = false;
  LogDuration linger_;
  uint64_t sessions_max_ = 1;
  uint64_t requests_max_ = 1;
  const int* weights_ = kBalanced;
  std::vector<JobId> ids_;  // rising
  std::vector<LeaseRef> leases_;
  QueueRevision revision_;
  uint64_t last_session_ = 0;
  uint64_t record_version_ = 0;
  uint64_t session_sequence_ = 0;
  uint64_t incarnation_ = 2;
  uint64_t holder_base_ = 1;
  CommandStream stream_;
};

}  // namespace

Machine::Options ShardOfStream(uint64_t seed) {
  const uint32_t shards = 1u << seed % 3;
  return {.shard = ShardId(1 % shards), .shards = shards};
}

CommandStream RandomStream(uint64_t seed, size_t length, Expiring expiring) {
  return Generator(seed, expiring).Run(length);
}

}  // namespace holdfast
