#include "server/frontend/beanstalk/beanstalk_server.h"

#include <unistd.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/check.h"
#include "server/frontend/beanstalk/reply.h"

namespace holdfast {
namespace {

beanstalk::BufferLimits BufferLimitsOf(const BeanstalkServerOptions& options) {
  beanstalk::BufferLimits limits = options.buffers;
  limits.bytes_max = std::max(limits.bytes_max, 2 * uint64_t{options.job_bytes_max});
  return limits;
}

template <class Step>
void RunOnLane(EventLoop* loop, Step step) {
  absl::Notification done;
  loop->Post([&] {
    step();
    done.Notify();
  });
  done.WaitForNotification();
}

}  // namespace

using beanstalk::Session;

BeanstalkServer::BeanstalkServer(const BeanstalkServerOptions& options, int listening_fd,
                                 Engine* engine)
    : address_(AddressOf(listening_fd)),
      connections_(options.connections),
      node_({.engine = engine,
             .job_bytes_max = options.job_bytes_max,
             .binlog_bytes_max = options.binlog_bytes_max,
             .address = address_,
             .grpc_address = options.grpc_address,
             .others = options.others,
             .buffers = BufferLimitsOf(options),
             .tls = options.tls,
             .gatekeeper = options.gatekeeper,
             .workers = options.workers}) {
  CHECK_GE(options.loops, 1u);
  if (options.loop != nullptr) AddLane(options.loop, nullptr);
  for (uint32_t i = 0; options.loop == nullptr && i < options.loops; ++i) {
    auto own = std::make_unique<EventLoop>(absl::StrCat("beanstalk/", i));
    EventLoop* const loop = own.get();
    AddLane(loop, std::move(own));
  }
  EventLoop* const first = lanes_.front()->loop;
  listener_ =
      std::make_unique<Listener>(first, listening_fd, [this](int accepted) { Accept(accepted); });
  first->Post([listener = listener_.get()] { listener->Start(); });
}

void BeanstalkServer::AddLane(EventLoop* loop, std::unique_ptr<EventLoop> own) {
  auto lane = std::make_shared<Lane>();
  lane->loop = loop;
  lane->own = std::move(own);
  lane->sweeper = std::make_shared<Sweeper<Session>>(
      loop, VanishedPeer::kLookEveryMicros, &Session::LookForPeer, [weak = std::weak_ptr(lane)] {
        Sweeper<Session>::Items sessions;
        if (const std::shared_ptr<Lane> alive = weak.lock()) {
          for (const auto& entry : alive->sessions) sessions.push_back(entry.second);
        }
        return sessions;
      });
  lanes_.push_back(std::move(lane));
}

BeanstalkServer::~BeanstalkServer() { Stop(); }

void BeanstalkServer::Accept(int fd) {
  if (connections_ != nullptr && !connections_->Take()) return Refuse(fd);
  const std::shared_ptr<Lane>& lane = lanes_[next_lane_++ % lanes_.size()];
  if (lane->loop->IsCurrent()) return Begin(lane, fd);
  lane->loop->Post([this, lane, fd] { Begin(lane, fd); });
}

// The client reads it as the answer to its first command.
void BeanstalkServer::Refuse(int fd) {
  node_.refusals.TooMany(connections_->Text(), PeerOf(fd));
  Linger::Options options;
  beanstalk::AppendWord(&options.last_bytes, "OUT_OF_MEMORY");
  refused_[next_refused_++ % refused_.size()] =
      std::make_unique<Linger>(lanes_.front()->loop, fd, std::move(options));
}

void BeanstalkServer::Begin(const std::shared_ptr<Lane>& lane, int fd) {
  if (dismissed_) {
    close(fd);
    if (connections_ != nullptr) connections_->Return();
    return;
  }
  const auto ended = [this, lane = lane.get()](Session* session) {
    if (connections_ != nullptr) connections_->Return();
    // Later: it is calling.
    lane->loop->Post([lane, session] { lane->sessions.erase(session); });
    const absl::MutexLock lock(&mutex_);
    --open_sessions_;
  };
  {
    const absl::MutexLock lock(&mutex_);
    ++open_sessions_;
  }
  auto session = std::make_shared<Session>(&node_, lane->loop, fd, ended);
  Session* const started = session.get();
  lane->sessions.emplace(started, std::move(session));
  lane->sweeper->Start();
  started->Start();
}

void BeanstalkServer::Dismiss() {
  if (dismissed_.exchange(true)) return;
  RunOnLane(lanes_.front()->loop, [this] { listener_.reset(); });
  for (const auto& lane : lanes_) {
    RunOnLane(lane->loop, [&lane] {
      for (const auto& [session, held] : lane->sessions) session->Dismiss();
    });
  }
}

void BeanstalkServer::Stop(MonotonicTime deadline) {
  if (std::exchange(stopped_, true)) return;
  Dismiss();
  {
    const auto none = [this]()
                          ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return open_sessions_ == 0; };
    const absl::MutexLock lock(&mutex_);
    mutex_.AwaitWithTimeout(absl::Condition(&none), deadline - MonotonicTime::Now());
  }
  RunOnLane(lanes_.front()->loop, [this] { refused_ = {}; });
  for (const auto& lane : lanes_) {
    RunOnLane(lane->loop, [&lane] {
      for (const auto& [session, held] : lane->sessions) session->End();
    });
    if (lane->own != nullptr) lane->own->Stop();
  }
  node_.returns.Close();
}

}  // namespace holdfast
