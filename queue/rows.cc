// The machine's durable rows: taking them in after a restart, and reporting those that change.

#include <algorithm>
#include <variant>
#include <vector>

#include "queue/machine.h"
#include "queue/machine_parts.h"

namespace holdfast {
namespace {

// Reports a row as it is now; nullptr: it is gone.
template <class Row>
void ReportRow(const SmallRowKey& key, const Row* found, ChangeSink* sink) {
  if (found == nullptr) return sink->RowChanged(key, nullptr);
  const SmallRow row(*found);
  sink->RowChanged(key, &row);
}

void ReportHolders(HolderTable* holders, ChangeSink* sink) {
  for (const Holder& holder : holders->TakeChangedHolders()) {
    HolderRow row;
    const bool exists = holders->FindRow(holder, &row);
    ReportRow(HolderKey{holder}, exists ? &row : nullptr, sink);
  }
  for (const NodeId node : holders->TakeChangedFloors()) {
    const NodeFloorRow row = holders->FindFloor(node);
    ReportRow(NodeFloorKey{node}, &row, sink);
  }
}

void ReportAnswers(AnsweredRequests* answered, ChangeSink* sink) {
  const std::vector<RequestKey> changed = answered->unique().TakeChanged();
  for (const RequestKey& key : answered->unique().TakeAdded()) {
    if (std::ranges::binary_search(changed, key)) continue;
    RequestRow row;
    if (answered->unique().FindRow(key, &row)) sink->RequestAdded(key, row);
  }
  for (const RequestKey& key : changed) {
    SmallRow row(std::in_place_type<RequestRow>);
    const bool is_kept = answered->unique().FindRow(key, &std::get<RequestRow>(row));
    sink->RowChanged(key, is_kept ? &row : nullptr);
  }
  SessionTable& sessions = answered->sessions();
  for (const SessionId id : sessions.TakeChangedSessions()) {
    ReportRow(SessionKey{id}, sessions.FindRow(id), sink);
  }
  for (const SessionTable::OutcomeKey& key : sessions.TakeChangedOutcomes()) {
    ReportRow(SessionOutcomeKey{key.first, key.second}, sessions.FindRow(key), sink);
  }
}

void ReportPurged(PurgedSets* purged, ChangeSink* sink) {
  for (const SetRef& ref : purged->TakeChanged()) {
    const PagedSet* set = purged->Find(ref);
    const GraveRow row{set == nullptr ? 0 : set->total()};
    ReportRow(GraveKey{ref}, set == nullptr ? nullptr : &row, sink);
  }
}

}  // namespace

void Machine::Restore(const QueueRecord& record) {
  QueueState* queue = parts_->tables.queues.Restore(record);
  parts_->retimings.Restore(record);
  parts_->tables.pending.Restore(record);
  // Hand-outs and expiring leases are what comes first after a restart.
  for (const SetKind kind : {SetKind::kReady, SetKind::kReserved}) {
    PagedSet* set = queue->FindSet(kind);
    if (set->total() > 0) parts_->windows.WantRefill(queue->ref(kind), set);
  }
  if (!record.lane.empty() && OutboxEntriesIn(record) > 0) {
    parts_->outbox.Entered(record, {.jobs = OutboxEntriesIn(record), .bytes = record.bytes});
  }
  if (record.groups->turns > 0) {
    parts_->windows.WantRefill(queue->ref(SetKind::kTurns), &queue->groups->turns);
  }
}

void Machine::Restore(const SmallRowKey& key, const SmallRow& row) {
  MachineParts& parts = *parts_;
  if (std::holds_alternative<GlobalsKey>(key)) {
    parts.globals.Restore(std::get<GlobalsRow>(row));
  } else if (const auto* holder = std::get_if<HolderKey>(&key)) {
    parts.tables.holders.Restore(holder->holder, std::get<HolderRow>(row));
  } else if (const auto* floor = std::get_if<NodeFloorKey>(&key)) {
    parts.tables.holders.Restore(floor->node, std::get<NodeFloorRow>(row));
  } else if (const auto* request = std::get_if<RequestKey>(&key)) {
    parts.answered.unique().Restore(*request, std::get<RequestRow>(row));
  } else if (const auto* session = std::get_if<SessionKey>(&key)) {
    parts.answered.sessions().Restore(session->session, std::get<SessionRow>(row));
  } else if (const auto* outcome = std::get_if<SessionOutcomeKey>(&key)) {
    parts.answered.sessions().Restore(SessionTable::OutcomeKey(outcome->session, outcome->sequence),
                                      std::get<SessionOutcomeRow>(row));
  } else if (std::holds_alternative<ClusterRecordKey>(key)) {
    parts.cluster_record.Restore(std::get<ClusterRecordRow>(row));
  } else if (const auto* entry = std::get_if<CatalogKey>(&key)) {
    parts.catalog.Restore(entry->key, std::get<CatalogRow>(row));
  } else if (const auto* schedule = std::get_if<ScheduleKey>(&key)) {
    parts.schedules.Restore(*schedule, std::get<ScheduleRow>(row));
  } else if (std::holds_alternative<OutboxKey>(key)) {
    parts.outbox.Restore(std::get<OutboxRow>(row));
  } else if (const auto* channel = std::get_if<ChannelKey>(&key)) {
    parts.outbox.Restore(channel->peer, std::get<ChannelRow>(row));
  } else if (const auto* batch = std::get_if<BatchKey>(&key)) {
    parts.tables.batches.Restore(batch->batch, std::get<BatchRow>(row));
  } else {
    parts.tables.purged.Restore(std::get<GraveKey>(key).set, std::get<GraveRow>(row));
  }
}

void Machine::DrainChanges(ChangeSink* sink) {
  MachineParts& parts = *parts_;
  parts.lifecycle.changes().Drain(sink);
  parts.tables.queues.DrainChanges(sink);
  parts.dedups.DrainChanges(sink);
  parts.tables.groups.DrainChanges(sink);
  if (parts.globals.TakeChanged()) ReportRow(GlobalsKey(), &parts.globals.row(), sink);
  ReportHolders(&parts.tables.holders, sink);
  ReportAnswers(&parts.answered, sink);
  if (parts.cluster_record.TakeChanged()) {
    ReportRow(ClusterRecordKey(), &parts.cluster_record.row(), sink);
  }
  for (const std::string& key : parts.catalog.TakeChanged()) {
    ReportRow(CatalogKey{key}, parts.catalog.Find(key), sink);
  }
  for (const ScheduleKey& key : parts.schedules.TakeChanged()) {
    ReportRow(key, parts.schedules.Find(key), sink);
  }
  parts.outbox.DrainChanges(sink);
  parts.tables.batches.DrainChanges(sink);
  ReportPurged(&parts.tables.purged, sink);
  parts.windows.ForgetAbsent();
}

}  // namespace holdfast
