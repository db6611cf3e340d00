#include "tests/sim/scale/node.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "replication/node/group.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/process.h"

namespace holdfast::sim::scale {

namespace {

constexpr uint64_t kNodeIdEnd = 1000;

}  // namespace

Node::Node(Cluster* cluster, NodeId id)
    : cluster_(cluster),
      id_(id),
      zone_(cluster->shape().zones == 0
                ? ""
                : absl::StrCat("zone-", id.value() % cluster->shape().zones)) {
  ReplaceDisk();
}

Node::~Node() = default;

void Node::ReplaceDisk() {
  CHECK(process_ == nullptr);
  disk_ = std::make_unique<Disk>();
  disk_->id = DiskId(kNodeIdEnd * disks_++ + id_.value());
  replica_ = ReplicaOf(id_, disk_->id);
  CHECK_EQ(replica_.value() % kNodeIdEnd, id_.value());
}

bool Node::is_founder() const { return disks_ == 1 && id_.value() <= cluster_->shape().founders; }

bool Node::is_awake() const {
  return process_ != nullptr && cluster_->world().now() >= ailments_.paused_until;
}

void Node::Start() {
  if (process_ != nullptr) return;
  cluster_->world().Trace("node ", id_.value(), " starts with table ", disk_->table.version);
  started_at_ = cluster_->world().now();
  ailments_.paused_until = 0;
  process_ = std::make_unique<Process>(cluster_, this, ++starts_);
}

void Node::Crash(Links::Exit exit) {
  if (process_ == nullptr) return;
  cluster_->world().Trace("node ", id_.value(), " ends");
  std::unique_ptr<Process> process = std::move(process_);
  cluster_->links().OnExit(id_, exit);
  process->Crash();
  process.reset();
  cluster_->OnExit(id_);
}

}  // namespace holdfast::sim::scale
