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
void RunOnReactor(EventLoop* loop, Step step) {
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
  if (options.loop != nullptr) AddReactor(options.loop, nullptr);
  for (uint32_t i = 0; options.loop == nullptr && i < options.loops; ++i) {
    auto own = std::make_unique<EventLoop>(absl::StrCat("beanstalk/", i));
    EventLoop* const loop = own.get();
    AddReactor(loop, std::move(own));
  }
  EventLoop* const first = reactors_.front()->loop;
  listener_ =
      std::make_unique<Listener>(first, listening_fd, [this](int accepted) { Accept(accepted); });
  first->Post([listener = listener_.get()] { listener->Start(); });
}

void BeanstalkServer::AddReactor(EventLoop* loop, std::unique_ptr<EventLoop> own) {
  auto reactor = std::make_shared<Reactor>();
  reactor->loop = loop;
  reactor->own = std::move(own);
  reactor->sweeper = std::make_shared<Sweeper<Session>>(
      loop, VanishedPeer::kLookEveryMicros, &Session::LookForPeer, [weak = std::weak_ptr(reactor)] {
        Sweeper<Session>::Items sessions;
        if (const std::shared_ptr<Reactor> alive = weak.lock()) {
          for (const auto& entry : alive->sessions) sessions.push_back(entry.second);
        }
        return sessions;
      });
  reactors_.push_back(std::move(reactor));
}

BeanstalkServer::~BeanstalkServer() { Stop(); }

void BeanstalkServer::Accept(int fd) {
  if (connections_ != nullptr && !connections_->Take()) return Refuse(fd);
  const std::shared_ptr<Reactor>& reactor = reactors_[next_reactor_++ % reactors_.size()];
  if (reactor->loop->IsCurrent()) return Begin(reactor, fd);
  reactor->loop->Post([this, reactor, fd] { Begin(reactor, fd); });
}

// The client reads it as the answer to its first command.
void BeanstalkServer::Refuse(int fd) {
  node_.refusals.TooMany(connections_->Text(), PeerOf(fd));
  Linger::Options options;
  beanstalk::AppendWord(&options.last_bytes, "OUT_OF_MEMORY");
  refused_[next_refused_++ % refused_.size()] =
      std::make_unique<Linger>(reactors_.front()->loop, fd, std::move(options));
}

void BeanstalkServer::Begin(const std::shared_ptr<Reactor>& reactor, int fd) {
  if (dismissed_) {
    close(fd);
    if (connections_ != nullptr) connections_->Return();
    return;
  }
  const auto ended = [this, reactor = reactor.get()](Session* session) {
    if (connections_ != nullptr) connections_->Return();
    // Later: it is calling.
    reactor->loop->Post([reactor, session] { reactor->sessions.erase(session); });
    const absl::MutexLock lock(&mutex_);
    --open_sessions_;
  };
  {
    const absl::MutexLock lock(&mutex_);
    ++open_sessions_;
  }
  auto session = std::make_shared<Session>(&node_, reactor->loop, fd, ended);
  Session* const started = session.get();
  reactor->sessions.emplace(started, std::move(session));
  reactor->sweeper->Start();
  started->Start();
}

void BeanstalkServer::Dismiss() {
  if (dismissed_.exchange(true)) return;
  RunOnReactor(reactors_.front()->loop, [this] { listener_.reset(); });
  for (const auto& reactor : reactors_) {
    RunOnReactor(reactor->loop, [&reactor] {
      for (const auto& [session, held] : reactor->sessions) session->Dismiss();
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
  RunOnReactor(reactors_.front()->loop, [this] { refused_ = {}; });
  for (const auto& reactor : reactors_) {
    RunOnReactor(reactor->loop, [&reactor] {
      for (const auto& [session, held] : reactor->sessions) session->End();
    });
    if (reactor->own != nullptr) reactor->own->Stop();
  }
  node_.returns.Close();
}

}  // namespace holdfast
