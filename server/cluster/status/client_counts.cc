#include "server/cluster/status/client_counts.h"

#include <utility>

#include "base/check.h"
#include "base/grpc_deadline.h"

namespace holdfast {

void FillClients(const beanstalk::ClientTotals& clients, peer::v1::BeanstalkClients* out) {
  out->set_connections(clients.connections);
  out->set_producers(clients.producers);
  out->set_workers(clients.workers);
  out->set_waiting(clients.waiting);
  size_t name_bytes = 0;
  for (const auto& [name, counts] : clients.tubes) {
    name_bytes += name.size();
    if (name_bytes > kTubeNamesToldBytesMax) return;
    peer::v1::TubeClients* const tube = out->add_tubes();
    tube->set_tube(name);
    tube->set_users(counts.users);
    tube->set_watchers(counts.watchers);
    tube->set_waiters(counts.waiters);
  }
}

ClientCounts::ClientCounts(Options options, const Membership* membership, AddressBook* names)
    : options_(std::move(options)),
      membership_(membership),
      names_(names),
      sum_(std::make_shared<const beanstalk::ClientTotals>()) {}

ClientCounts::~ClientCounts() {
  absl::MutexLock lock(&mutex_);
  CHECK(stopped_);
}

void ClientCounts::AskClients(Done done) {
  Clients known;
  {
    absl::MutexLock lock(&mutex_);
    const bool fresh = waiting_.empty() && summed_at_ != MonotonicTime() &&
                       MonotonicTime::Now() - summed_at_ <= options_.fresh_for;
    if (!fresh && !stopped_) {
      waiting_.push_back(std::move(done));
      if (waiting_.size() > 1) return;  // the round is under way
      BeginRound();
      if (!calls_.empty()) return;
      done = std::move(waiting_.front());
      waiting_.clear();
      sum_ = Sum();
    }
    known = sum_;
  }
  std::move(done)(std::move(known));
}

void ClientCounts::BeginRound() {
  PeerPlaces places = membership_->Get()->Places();
  places.erase(options_.self);
  const auto gone = [&](const auto& entry) { return !places.contains(entry.first); };
  std::erase_if(lines_, gone);
  std::erase_if(known_, gone);
  if (places.empty()) return;
  const std::set<NodeId> up = options_.nodes_up();
  for (const auto& [node, place] : places) {
    if (up.contains(node)) Send(node, place.address);
  }
}

void ClientCounts::Send(NodeId node, const std::string& address) {
  auto line = lines_.find(node);
  if (line == lines_.end() || line->second.line.address() != address) {
    line =
        lines_
            .insert_or_assign(
                node, Line{.line = NodeLine(address, names_), .channel = nullptr, .stub = nullptr})
            .first;
  }
  absl::StatusOr<std::shared_ptr<grpc::Channel>> channel = line->second.line.Channel();
  if (!channel.ok()) return;
  if (line->second.channel != *channel) {
    line->second.stub = peer::v1::Report::NewStub(*channel);
    line->second.channel = *std::move(channel);
  }
  auto call = std::make_unique<Call>();
  call->node = node;
  call->request.set_with_clients(true);
  // No table of members is wanted.
  call->request.set_members_version(UINT64_MAX);
  call->context.set_deadline(GrpcDeadline(options_.patience));
  calls_.insert(call.get());
  Call* const sent = call.release();
  line->second.stub->async()->GetReport(
      &sent->context, &sent->request, &sent->report,
      [this, sent](const grpc::Status& status) { OnAnswer(std::unique_ptr<Call>(sent), status); });
}

void ClientCounts::OnAnswer(std::unique_ptr<Call> call, const grpc::Status& status) {
  std::vector<Done> waiting;
  Clients sum;
  {
    absl::MutexLock lock(&mutex_);
    if (const auto line = lines_.find(call->node); line != lines_.end()) {
      line->second.line.Ended(status);
    }
    const bool is_it = status.ok() && call->report.cluster_id() == options_.cluster_id &&
                       call->report.node_id() == call->node.value();
    if (is_it) {
      known_[call->node] = {.at = MonotonicTime::Now(),
                            .clients = std::move(*call->report.mutable_clients())};
    }
    calls_.erase(call.get());
    // It holds the channel, which this thread of gRPC's must not be the last to release: so it is
    // gone before Stop() may return.
    call.reset();
    if (!calls_.empty()) return;
    sum_ = Sum();
    sum = sum_;
    waiting.swap(waiting_);
    ++answering_;
  }
  for (Done& done : waiting) std::move(done)(sum);
  absl::MutexLock lock(&mutex_);
  --answering_;
}

ClientCounts::Clients ClientCounts::Sum() {
  summed_at_ = MonotonicTime::Now();
  auto sum = std::make_shared<beanstalk::ClientTotals>();
  for (const auto& [node, known] : known_) {
    if (summed_at_ - known.at > options_.known_for) continue;
    sum->connections += known.clients.connections();
    sum->producers += known.clients.producers();
    sum->workers += known.clients.workers();
    sum->waiting += known.clients.waiting();
    for (const peer::v1::TubeClients& tube : known.clients.tubes()) {
      sum->tubes[tube.tube()] +=
          {.users = tube.users(), .watchers = tube.watchers(), .waiters = tube.waiters()};
    }
  }
  return sum;
}

void ClientCounts::Stop() {
  absl::MutexLock lock(&mutex_);
  stopped_ = true;
  for (Call* const call : calls_) call->context.TryCancel();
  const auto ended = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return calls_.empty() && answering_ == 0;
  };
  mutex_.Await(absl::Condition(&ended));
}

}  // namespace holdfast
