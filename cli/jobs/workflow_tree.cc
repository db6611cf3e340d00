#include "cli/jobs/workflow_tree.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <numeric>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/output/history_output.h"
#include "cli/output/job_output.h"
#include "client/duration.h"

namespace holdfast {
namespace {

constexpr size_t kTreeStepsPerJobMax = 100;
constexpr size_t kTreeItemsPerMapMax = 10;
constexpr size_t kTreeRowsPerNode = 200;
constexpr size_t kTreeFailureBytes = 100;

absl::Time TreeTimeOf(const google::protobuf::Timestamp& time) {
  return absl::FromUnixSeconds(time.seconds()) + absl::Nanoseconds(time.nanos());
}

// The server cuts at a byte, which would make text look like binary data.
v1::WorkResult CutAtCharacter(v1::WorkResult result) {
  const std::string_view value = result.value();
  if (result.omitted_bytes() == 0) return result;
  for (uint32_t cut = 0; cut < 4 && cut < value.size(); ++cut) {
    if (!IsUtf8(value.substr(0, value.size() - cut))) continue;
    result.set_omitted_bytes(result.omitted_bytes() + cut);
    result.mutable_value()->resize(value.size() - cut);
    break;
  }
  return result;
}

bool IsUndecidedStep(const WorkflowNode& step) {
  return step.state == "open" || step.state == "waiting" || step.state == "retrying";
}

// REQUIRES: IsUndecidedStep(*step).
void ApplyStepRow(const v1::Step& row, WorkflowNode* step) {
  const v1::StepKind kind = row.kind();
  // The result of a failed step is only for libraries.
  const bool has_failed = kind == v1::STEP_KIND_ERROR || kind == v1::STEP_KIND_ATTEMPT;
  if (row.has_result() && !has_failed) step->result = CutAtCharacter(row.result());
  step->failure.reset();
  if (row.has_failure()) step->failure = row.failure();
  if (kind == v1::STEP_KIND_CALL) {
    if (!step->start.has_value()) step->start = TreeTimeOf(row.time());
    step->queue = row.queue();
  } else if (kind == v1::STEP_KIND_END) {
    step->state = JobOutcomeText(row.outcome());
    step->job_id = row.child_id();
    step->end = TreeTimeOf(row.time());
    step->has_dropped_steps = row.steps_dropped();
  } else if (kind == v1::STEP_KIND_SLEEP || kind == v1::STEP_KIND_TIMER) {
    step->kind = kind == v1::STEP_KIND_SLEEP ? WorkflowNodeKind::kSleep : WorkflowNodeKind::kTimer;
    step->state = kind == v1::STEP_KIND_SLEEP ? "done" : "waiting";
    step->start = TreeTimeOf(row.time());
    step->delay = FromProto(row.delay());
    step->due_micros = row.due_micros();
  } else if (kind == v1::STEP_KIND_FIRED || kind == v1::STEP_KIND_CANCEL) {
    // A cancelled call stays open until its child has ended.
    if (step->state != "waiting") return;
    step->state = kind == v1::STEP_KIND_FIRED ? "done" : "cancelled";
    if (kind == v1::STEP_KIND_CANCEL) step->wait_end = TreeTimeOf(row.time());
  } else {
    step->kind =
        kind == v1::STEP_KIND_CHOICE ? WorkflowNodeKind::kChoice : WorkflowNodeKind::kValue;
    step->state = kind == v1::STEP_KIND_ATTEMPT ? "retrying" : has_failed ? "failed" : "done";
    if (kind != v1::STEP_KIND_ATTEMPT) step->end = TreeTimeOf(row.time());
  }
}

// `message_ids`: those of the earlier rows.
WorkflowNode EventOfStepRow(const v1::Step& row, std::set<std::string_view>* message_ids) {
  WorkflowNode event = {.kind = WorkflowNodeKind::kOnAbort,
                        .name = row.name(),
                        .state = "registered",
                        .queue = row.queue(),
                        .end = TreeTimeOf(row.time()),
                        .message_id = row.message_id(),
                        .restarts = row.restarts()};
  if (row.has_result()) event.result = CutAtCharacter(row.result());
  if (row.kind() == v1::STEP_KIND_MESSAGE) {
    event.kind = WorkflowNodeKind::kMessage;
    const bool is_new = row.message_id().empty() || message_ids->insert(row.message_id()).second;
    event.state = is_new ? "arrived" : "repeat";
  } else if (row.kind() == v1::STEP_KIND_RESTART) {
    event.kind = WorkflowNodeKind::kRestart;
    event.state = "done";
    for (const std::string& id : row.received_ids()) message_ids->insert(id);
  }
  return event;
}

void AddAwaitedMessages(const v1::WorkResult& note, std::vector<WorkflowNode>* steps) {
  // A limit of results may have cut the note.
  const std::string names = note.value() + (note.omitted_bytes() > 0 ? "..." : "");
  if (!IsUtf8(names)) return;
  size_t left = kTreeStepsPerJobMax;
  for (const auto name : absl::StrSplit(names, '\n', absl::SkipEmpty())) {
    steps->push_back(
        {.kind = WorkflowNodeKind::kReceive, .name = std::string(name), .state = "waiting"});
    if (--left == 0) return;
  }
}

// Adds what no row says. `now_micros` is in log time.
void SettleWaitsOfJob(const v1::Job& job, uint64_t now_micros, std::vector<WorkflowNode>* steps) {
  std::erase_if(*steps, [&job](const WorkflowNode& step) {
    return step.kind == WorkflowNodeKind::kReceive && job.wake_after() == 0;
  });
  WorkflowNode* last = nullptr;
  for (WorkflowNode& step : *steps) {
    if (IsWorkflowEvent(step.kind)) continue;
    last = &step;
    if (IsUndecidedStep(step) && job.has_end()) step.state = "cancelled";
    if (step.state == "waiting" && step.due_micros <= now_micros) step.state = "done";
  }
  // A sleep is over once the job is handed out again, and a suspension sets the attempts to 0.
  if (last == nullptr || last->kind != WorkflowNodeKind::kSleep) return;
  if (job.attempts() > 0 || job.has_suspend_time() || job.set_aside()) return;
  if (job.state() == v1::JOB_STATE_DELAYED) last->state = "sleeping";
  if (job.has_end()) last->state = "cancelled";
}

// "resize" for "resize[12]", or for "resize[12]@3" after a restart. nullopt: the step is no item of
// a map.
std::optional<std::string> MapNameOfStep(std::string_view name) {
  if (const size_t at = name.find_last_not_of("0123456789"); at != name.npos && name[at] == '@') {
    name = name.substr(0, at);
  }
  const size_t open = name.rfind('[');
  if (open == name.npos || !name.ends_with(']') || open + 2 == name.size()) return std::nullopt;
  const std::string_view index = name.substr(open + 1, name.size() - open - 2);
  if (!std::all_of(index.begin(), index.end(), absl::ascii_isdigit)) return std::nullopt;
  return std::string(name.substr(0, open));
}

void AddItemToMap(WorkflowNode item, WorkflowNode* map) {
  if (map->counts.empty()) {
    map->queue = item.queue;
    map->start = item.start;
    map->since = item.since;
  }
  if (map->queue != item.queue) map->queue.clear();
  ++map->counts[item.state];
  map->end = std::max(map->end, item.end);
  if (map->state == "open" || IsUndecidedStep(item)) {
    map->state = "open";
    map->end.reset();
  } else {
    map->state = map->counts.size() == map->counts.count("done") ? "done" : "failed";
  }
  if (item.state != "done") map->steps.push_back(std::move(item));
}

std::vector<WorkflowNode> CollapseMaps(std::vector<WorkflowNode> steps) {
  std::vector<WorkflowNode> nodes;
  std::map<std::string, size_t> places;
  for (WorkflowNode& step : steps) {
    const std::optional<std::string> name = MapNameOfStep(step.name);
    if (!name.has_value() || IsWorkflowEvent(step.kind)) {
      nodes.push_back(std::move(step));
      continue;
    }
    const auto [place, is_new] = places.try_emplace(*name, nodes.size());
    if (is_new) nodes.push_back({.kind = WorkflowNodeKind::kMap, .name = *name});
    AddItemToMap(std::move(step), &nodes[place->second]);
  }
  return nodes;
}

bool IsOverWithoutFailure(const WorkflowNode& step) {
  return !IsUndecidedStep(step) &&
         (step.kind == WorkflowNodeKind::kTimer || IsWorkflowEvent(step.kind));
}

// Keeps the order. Among done steps it prefers the latest, and among others the earliest.
void KeepNotableSteps(size_t count, WorkflowNode* node) {
  std::vector<WorkflowNode>& steps = node->steps;
  if (steps.size() <= count) return;
  const auto rank = [&steps](size_t place) {
    const std::string& state = steps[place].state;
    if (state == "done" || IsOverWithoutFailure(steps[place])) {
      return std::pair(2, steps.size() - place);
    }
    return std::pair(IsUndecidedStep(steps[place]) || state == "sleeping" ? 1 : 0, place);
  };
  std::vector<size_t> places(steps.size());
  std::iota(places.begin(), places.end(), size_t{0});
  std::sort(places.begin(), places.end(), [&](size_t a, size_t b) { return rank(a) < rank(b); });
  places.resize(count);
  std::sort(places.begin(), places.end());
  std::vector<WorkflowNode> kept;
  kept.reserve(count);
  for (const size_t place : places) kept.push_back(std::move(steps[place]));
  node->omitted_steps = steps.size() - count;
  steps = std::move(kept);
}

void DescribeJobInTree(const v1::Job& job, WorkflowNode* node) {
  node->job_id = job.id();
  node->queue = job.queue();
  node->unread_messages = job.unread_messages();
  node->state = job.has_end() ? JobOutcomeText(job.end().outcome()) : JobStateText(job);
  if (job.has_end()) node->end = TreeTimeOf(job.end().time());
  if (job.has_bury_time()) node->wait_end = TreeTimeOf(job.bury_time());
  if (job.failure_records().empty() || node->state == "done" || job.has_suspend_time()) return;
  const v1::FailureRecord& record = *job.failure_records().rbegin();
  node->failure.emplace().set_type(record.type());
  node->failure->set_message(record.message());
}

// No row says when a sleep ended, and a kick may cut it short. It was over by the next step.
void EndFinishedWaits(WorkflowNode* job) {
  absl::Time next = job->end.value_or(absl::InfiniteFuture());
  for (auto step = job->steps.rbegin(); step != job->steps.rend(); ++step) {
    if (IsWorkflowEvent(step->kind)) continue;
    if (step->start.has_value() && step->delay.has_value() && step->state == "done") {
      const absl::Time due = *step->start + *step->delay;
      step->wait_end = step->kind == WorkflowNodeKind::kSleep ? std::min(due, next) : due;
    }
    next = std::min(next, step->start.value_or(step->end.value_or(next)));
  }
}

class WorkflowTreeReader {
 public:
  WorkflowTreeReader(const WorkflowTreeOptions& options, Client* client)
      : options_(options), client_(client), nodes_left_(options.nodes_max) {}

  absl::Status Read(const v1::Job& job, WorkflowNode* tree) {
    Schedule(job, tree);
    const size_t rows_max = kTreeRowsPerNode * options_.nodes_max;
    for (; !pending_.empty() && nodes_left_ > 0 && rows_read_ < rows_max; pending_.pop_front()) {
      RETURN_IF_ERROR(Expand(pending_.front().first, pending_.front().second));
    }
    return absl::OkStatus();
  }

 private:
  void Schedule(const v1::Job& job, WorkflowNode* node) {
    if (job.step_count() == 0) return;
    node->is_unread = true;
    pending_.emplace_back(job, node);
  }

  // Empty if the job has gone meanwhile.
  absl::StatusOr<std::vector<v1::Step>> FetchRows(uint64_t id, uint64_t* now_micros) {
    std::vector<v1::Step> rows;
    v1::ListStepsRequest request;
    request.set_job_id(id);
    request.set_result_bytes_max(options_.result_bytes_max);
    for (;;) {
      request.set_offset(static_cast<uint32_t>(rows.size()));
      auto page = client_->Call(&v1::Holdfast::Stub::ListSteps, request);
      if (absl::IsNotFound(page.status())) return std::vector<v1::Step>();
      if (!page.ok()) return page.status();
      *now_micros = page->log_micros();
      for (v1::Step& row : *page->mutable_steps()) rows.push_back(std::move(row));
      if (page->steps().empty() || rows.size() >= page->step_count()) return rows;
    }
  }

  void Trim(size_t count, WorkflowNode* node) {
    KeepNotableSteps(std::min(count, nodes_left_), node);
    nodes_left_ -= node->steps.size();
  }

  // `pending_` points into the steps, so they are trimmed before any child is looked up.
  absl::Status Expand(const v1::Job& job, WorkflowNode* node) {
    uint64_t now_micros = 0;
    ASSIGN_OR_RETURN(const std::vector<v1::Step> rows, FetchRows(job.id(), &now_micros));
    rows_read_ += rows.size();
    node->is_unread = false;
    node->steps = FoldStepRows(rows);
    SettleWaitsOfJob(job, now_micros, &node->steps);
    PlaceStepsInTime(node);
    if (!options_.all) node->steps = CollapseMaps(std::move(node->steps));
    Trim(options_.all ? SIZE_MAX : kTreeStepsPerJobMax, node);
    for (WorkflowNode& step : node->steps) Trim(kTreeItemsPerMapMax, &step);
    for (WorkflowNode& step : node->steps) {
      for (WorkflowNode& item : step.steps) RETURN_IF_ERROR(FindChild(job.id(), &item));
      RETURN_IF_ERROR(FindChild(job.id(), &step));
    }
    return absl::OkStatus();
  }

  // For a caller without any permission for a queue, neither the queue nor its jobs exist.
  bool CanSeeQueue(const std::string& queue) {
    const auto [entry, is_new] = visible_queues_.try_emplace(queue);
    if (is_new) entry->second = client_->GetQueue(queue).ok();
    return entry->second;
  }

  absl::Status FindChild(uint64_t parent, WorkflowNode* step) {
    if (step->kind != WorkflowNodeKind::kCall) return absl::OkStatus();
    const bool has_ended = step->end.has_value();
    if (has_ended && step->job_id == 0) return absl::OkStatus();
    v1::PeekRequest request;
    request.set_view(v1::JOB_VIEW_BASIC);
    request.set_with_finished(has_ended);
    if (has_ended) {
      request.set_job_id(step->job_id);
    } else {
      request.mutable_key()->set_queue(step->queue);
      request.mutable_key()->set_parent_id(parent);
      request.mutable_key()->set_step(step->name);
    }
    const auto found = client_->Call(&v1::Holdfast::Stub::Peek, request);
    if (found.ok()) {
      if (!has_ended) DescribeJobInTree(found->job(), step);
      Schedule(found->job(), step);
    } else if (absl::IsPermissionDenied(found.status())) {
      step->is_denied = true;
    } else if (!absl::IsNotFound(found.status())) {
      return found.status();
    } else if (step->state == "open" && CanSeeQueue(step->queue)) {
      step->state = "in_transit";  // the child, or its result
    }
    return absl::OkStatus();
  }

  const WorkflowTreeOptions options_;
  Client* const client_;
  size_t nodes_left_;
  size_t rows_read_ = 0;
  std::map<std::string, bool> visible_queues_;
  std::deque<std::pair<v1::Job, WorkflowNode*>> pending_;
};

}  // namespace

std::vector<WorkflowNode> FoldStepRows(const std::vector<v1::Step>& rows) {
  std::vector<WorkflowNode> steps;
  std::map<std::string_view, size_t> places;
  std::set<std::string_view> message_ids;
  std::optional<size_t> cleanup;
  v1::WorkResult receives;
  for (const v1::Step& row : rows) {
    if (row.kind() == v1::STEP_KIND_NOTE && row.name() == "receives") receives = row.result();
    if (row.kind() == v1::STEP_KIND_ON_ABORT) {
      if (cleanup.has_value()) steps[*cleanup].state = "replaced";
      cleanup = steps.size();
    }
    if (row.kind() >= v1::STEP_KIND_MESSAGE && row.kind() <= v1::STEP_KIND_ON_ABORT) {
      steps.push_back(EventOfStepRow(row, &message_ids));
    }
    if (row.kind() == v1::STEP_KIND_RESET) {
      // The step stays until it runs again, because its failure explains why the job is buried.
      const auto place = places.find(row.name());
      if (place != places.end()) steps[place->second].is_reset = true;
      continue;
    }
    if (row.kind() < v1::STEP_KIND_VALUE || row.kind() > v1::STEP_KIND_ATTEMPT) continue;
    const bool only_ends = row.kind() == v1::STEP_KIND_FIRED || row.kind() == v1::STEP_KIND_CANCEL;
    if (only_ends && !places.contains(row.name())) continue;
    const auto [place, is_new] = places.try_emplace(row.name(), steps.size());
    if (is_new) steps.emplace_back();
    WorkflowNode& step = steps[place->second];
    if (is_new || (step.is_reset && !only_ends)) {
      step = {.kind = WorkflowNodeKind::kCall, .name = row.name(), .state = "open"};
    }
    if (IsUndecidedStep(step)) ApplyStepRow(row, &step);
  }
  AddAwaitedMessages(CutAtCharacter(receives), &steps);
  return steps;
}

void PlaceStepsInTime(WorkflowNode* job) {
  EndFinishedWaits(job);
  // The steps of one command have the same time, so their places decide which came first.
  std::vector<WorkflowNode>& steps = job->steps;
  std::set<std::pair<absl::Time, size_t>> events;
  for (size_t place = 0; place < steps.size(); ++place) {
    for (const auto& time : {steps[place].start, steps[place].end, steps[place].wait_end}) {
      if (time.has_value()) events.emplace(*time, place);
    }
  }
  for (size_t place = 0; place < steps.size(); ++place) {
    WorkflowNode& step = steps[place];
    if (step.start.has_value() || !step.end.has_value() || IsWorkflowEvent(step.kind)) continue;
    const auto event = events.find(std::pair(*step.end, place));
    step.since = job->start;
    if (event != events.begin()) step.since = std::prev(event)->first;
  }
}

std::string ShortErrorText(const std::string& type, const std::string& message) {
  const std::string text = ErrorText(type, message);
  if (text.size() <= kTreeFailureBytes) return text;
  size_t end = kTreeFailureBytes;
  while (end > 0 && (text[end] & 0xc0) == 0x80) --end;
  return text.substr(0, end) + "...";
}

absl::StatusOr<v1::Job> FetchWorkflowJob(uint64_t id, const WorkflowTreeOptions& options,
                                         Client* client) {
  v1::PeekRequest request;
  request.set_job_id(id);
  request.set_with_finished(true);
  request.set_body_bytes_max(options.result_bytes_max);
  ASSIGN_OR_RETURN(const v1::PeekResponse response,
                   client->Call(&v1::Holdfast::Stub::Peek, request));
  return response.job();
}

absl::Status ReadWorkflowTree(const v1::Job& job, const WorkflowTreeOptions& options,
                              Client* client, WorkflowNode* tree) {
  *tree = {.name = job.step(), .start = TreeTimeOf(job.create_time())};
  DescribeJobInTree(job, tree);
  if (job.end().has_result()) tree->result = CutAtCharacter(job.end().result());
  return WorkflowTreeReader(options, client).Read(job, tree);
}

}  // namespace holdfast
