#include "server/frontend/beanstalk/inquiry.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/string_hash.h"
#include "server/engine/codec/payload_codec.h"
#include "server/frontend/beanstalk/reply.h"
#include "server/frontend/beanstalk/stats.h"

namespace holdfast::beanstalk {
namespace {

constexpr uint32_t kPageQueues = 1000;
// A longer list of tubes is refused.
constexpr size_t kListBytesMax = 64 << 20;

JobState StateOf(Verb peek) {
  if (peek == Verb::kPeekReady) return JobState::kReady;
  return peek == Verb::kPeekDelayed ? JobState::kDelayed : JobState::kBuried;
}

}  // namespace

// The tubes of the whole cluster: first those that clients of this node refer to, in the order in
// which they were made; then those that clients of other nodes refer to; then those that only have
// jobs. The last two are in the order of their names.
class Inquiry::TubeList {
 public:
  TubeList(const std::vector<std::string>& here, const ClientTotals& others,
           const auth::Permissions* permissions)
      : permissions_(permissions) {
    for (const std::string& name : here) AddInUse(name);
    for (const auto& [name, counts] : others.tubes) AddInUse(name);
  }
  void Add(const std::vector<QueueRecord>& queues, LogTime now) {
    for (const QueueRecord& queue : queues) {
      if (!IsTube(queue, now) || in_use_.contains(queue.name)) continue;
      yaml_.Item(queue.name);
      ++unused_;
    }
  }
  const std::string& text() const { return yaml_.text(); }
  size_t size() const { return in_use_.size() + unused_; }

 private:
  void AddInUse(const std::string& name) {
    if (permissions_ != nullptr && !permissions_->May(auth::Permission::kInspect, name)) return;
    if (in_use_.insert(name).second) yaml_.Item(name);
  }

  const auth::Permissions* const permissions_;  // nullptr: all tubes count
  absl::flat_hash_set<std::string, StringHash, StringEqual> in_use_;
  size_t unused_ = 0;
  Yaml yaml_;
};

Inquiry::Inquiry(const Request& request, std::string_view used, const NodeView* node,
                 std::shared_ptr<const auth::Permissions> permissions)
    : node_(node),
      permissions_(std::move(permissions)),
      verb_(request.verb),
      job_(request.id),
      tube_(request.verb == Verb::kStatsTube ? request.tube : used) {}

Inquiry::~Inquiry() = default;

bool Inquiry::NeedsOthers() const {
  const bool tells_others =
      verb_ == Verb::kStatsTube || verb_ == Verb::kStats || verb_ == Verb::kListTubes;
  return tells_others && others_ == nullptr;
}

void Inquiry::SetOthers(std::shared_ptr<const ClientTotals> others) {
  others_ = std::move(others);
  // The names come before the engine's queues: a tube whose last client leaves it with a job in
  // the meantime is in one of the two.
  if (verb_ != Verb::kStatsTube) {
    tubes_ = std::make_unique<TubeList>(node_->tubes.Names(), *others_,
                                        verb_ == Verb::kListTubes ? permissions_.get() : nullptr);
  }
}

Query Inquiry::NextQuery() const {
  switch (verb_) {
    case Verb::kPeek:
    case Verb::kStatsJob:
      return JobQuery{.job = job_};
    case Verb::kStatsTube:
      return QueueQuery{tube_};
    case Verb::kStats:
      if (totals_ == nullptr) return TotalsQuery();
      [[fallthrough]];
    case Verb::kListTubes:
      return QueueListQuery{.after = after_, .prefix = "", .limit = kPageQueues};
    default:
      return JobListQuery{.queue = tube_,
                          .state = StateOf(verb_),
                          .after = {},
                          .limit = 1,
                          .payload_bytes_max = UINT64_MAX,
                          .in_turn = true};
  }
}

absl::StatusOr<Inquiry::Progress> Inquiry::Take(const QueryResult& result, std::string* reply) {
  switch (verb_) {
    case Verb::kStatsJob:
      if (result.jobs.empty()) {
        AppendWord(reply, "NOT_FOUND");
      } else {
        AppendData(reply, StatsJob(result.jobs.front(), result.now));
      }
      return Progress::kReplied;
    case Verb::kStatsTube:
      StatsOfTube(result, reply);
      return Progress::kReplied;
    case Verb::kStats:
      return StatsOfNode(result, reply);
    case Verb::kListTubes:
      return ListTubes(result, reply);
    default:
      return Peek(result, reply);
  }
}

absl::StatusOr<Inquiry::Progress> Inquiry::Peek(const QueryResult& result,
                                                std::string* reply) const {
  if (result.jobs.empty()) {
    AppendWord(reply, "NOT_FOUND");
    return Progress::kReplied;
  }
  const JobView& view = result.jobs.front();
  const absl::StatusOr<PayloadView> payload = DecodePayload(view.payload.bytes);
  if (!payload.ok()) return payload.status();
  AppendJob(reply, "FOUND", view.job.id.value(), payload->body);
  return Progress::kReplied;
}

void Inquiry::StatsOfTube(const QueryResult& result, std::string* reply) const {
  const std::optional<TubeCounts> here = node_->tubes.Find(tube_);
  const auto elsewhere = others_->tubes.find(tube_);
  const QueueRecord queue = result.queues.empty() ? QueueRecord() : result.queues.front();
  const bool in_use = here.has_value() || elsewhere != others_->tubes.end();
  if (!in_use && !IsTube(queue, result.now)) return AppendWord(reply, "NOT_FOUND");
  TubeCounts clients = here.value_or(TubeCounts());
  if (elsewhere != others_->tubes.end()) clients += elsewhere->second;
  AppendData(reply, StatsTube(tube_, queue, clients, result.now));
}

Inquiry::Progress Inquiry::StatsOfNode(const QueryResult& result, std::string* reply) {
  if (totals_ == nullptr) {
    totals_ = std::make_unique<ShardTotals>(result.totals);
    return Progress::kNeedsMore;
  }
  tubes_->Add(result.queues, result.now);
  // With more queues than one page, empty ones count too.
  const uint64_t tubes = result.more ? totals_->queues : tubes_->size();
  AppendData(reply, StatsNode(*node_, *totals_, *others_, tubes, result.default_retry));
  return Progress::kReplied;
}

Inquiry::Progress Inquiry::ListTubes(const QueryResult& result, std::string* reply) {
  tubes_->Add(result.queues, result.now);
  if (tubes_->text().size() > kListBytesMax) {
    AppendWord(reply, "OUT_OF_MEMORY");
    return Progress::kReplied;
  }
  if (result.more && !result.queues.empty()) {
    after_ = result.queues.back().name;
    return Progress::kNeedsMore;
  }
  AppendData(reply, tubes_->text());
  return Progress::kReplied;
}

}  // namespace holdfast::beanstalk
