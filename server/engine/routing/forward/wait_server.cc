#include "server/engine/routing/forward/wait_server.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "server/engine/engine.h"
#include "server/engine/shard/job_waits.h"

namespace holdfast {
namespace {

// Of the news in one reply, besides the last.
constexpr size_t kWaitReplyBytesMax = 1 << 20;
// An answer about a job without a record cannot be read again. It is always smaller than this.
constexpr size_t kSmallWaitAnswerBytes = 1 << 10;

void RefuseWaitRequest(WaitServer::Reply reply) {
  std::move(reply)(std::make_shared<const std::string>(EncodeReadFailure(
      absl::UnavailableError("the node does not lead the shard, or has forgotten the waits"))));
}

void SendWaitReply(const WaitReply& body, WaitServer::Reply reply) {
  std::move(reply)(std::make_shared<const std::string>(EncodeWaitReply(body)));
}

}  // namespace

void WaitServer::Handle(AddWaits request, Reply reply) {
  Session* const session = Enter(request.session);
  if (session == nullptr) return RefuseWaitRequest(std::move(reply));
  const WaitSession name = {request.session.asker, session->number};
  if (request.waits.empty()) {
    if (session->poll != nullptr) AnswerPoll(session);
    session->poll = std::move(reply);
    session->since_micros = loop_->MonotonicMicros();
    if (!session->news.empty()) AnswerPoll(session);
    return;
  }
  // An asker that does not poll must not pile up news.
  if (session->news.size() >= kWaitsMax) return RefuseWaitRequest(std::move(reply));
  for (PeerWait& wait : request.waits) Add(name, session, std::move(wait));
  SendWaitReply({.session = name.number}, std::move(reply));
}

void WaitServer::Handle(const CancelWaits& request, Reply reply) {
  Session* const session = Enter(request.session);
  if (session == nullptr) return RefuseWaitRequest(std::move(reply));
  for (const WaitId id : request.ids) {
    const auto it = session->waits.find(id);
    if (it == session->waits.end()) continue;
    const WaitId here = it->second;
    session->waits.erase(it);
    shard_->job_waits()->Cancel(here);
  }
  SendWaitReply({.session = session->number}, std::move(reply));
}

WaitServer::Session* WaitServer::Enter(const WaitSession& name) {
  if (!shard_->leading()) return nullptr;
  if (name.number != 0) return Find(name);
  End(name.asker);
  if (sessions_.size() >= kSessionsMax) return nullptr;
  // The clock keeps the numbers apart from those of this node's earlier runs.
  last_number_ = std::max(last_number_ + 1, static_cast<uint64_t>(loop_->WallMicros()));
  Session& session = sessions_[name.asker];
  session.number = last_number_;
  session.since_micros = loop_->MonotonicMicros();
  SetTick();
  return &session;
}

WaitServer::Session* WaitServer::Find(const WaitSession& name) {
  const auto it = sessions_.find(name.asker);
  return it != sessions_.end() && it->second.number == name.number ? &it->second : nullptr;
}

void WaitServer::Add(const WaitSession& name, Session* session, PeerWait wait) {
  const WaitId id = wait.id;
  // Noted first, because the wait may end at once.
  if (!session->waits.emplace(id, WaitId()).second) return;
  if (shard_->job_waits()->size() >= kWaitsMax) {
    return OnAnswer(name, id,
                    FailedQuery(absl::ResourceExhaustedError(absl::StrCat(
                        "the shard is busy: ", kWaitsMax, " calls are waiting for its jobs"))));
  }
  const WaitId here = shard_->job_waits()->AddForPeer(
      {.request = std::move(wait.request),
       .queue = std::move(wait.queue),
       .done = [this, name, id](const QueryResult& result) { OnAnswer(name, id, result); }},
      [this, name, id](const std::string& queue) {
        Session* const same = Find(name);
        if (same != nullptr) AddNews(name, same, {id, WaitNews::Kind::kSeen, queue});
      });
  if (const auto it = session->waits.find(id); it != session->waits.end()) it->second = here;
}

void WaitServer::OnAnswer(const WaitSession& name, WaitId id, const QueryResult& result) {
  Session* const session = Find(name);
  if (session == nullptr || session->waits.erase(id) == 0) return;
  // A replica that does not lead may have been dropped, and then every job looks gone.
  if (!shard_->leading() || absl::IsUnavailable(result.status)) {
    session->is_broken = true;
    return FlushSoon(name, session);
  }
  std::string answer = EncodeQueryReply(JobQuery(), result);
  if (session->news_bytes >= kNewsBytesMax && answer.size() > kSmallWaitAnswerBytes) {
    return AddNews(name, session, {.id = id, .kind = WaitNews::Kind::kAgain});
  }
  AddNews(name, session, {id, WaitNews::Kind::kAnswer, std::move(answer)});
}

void WaitServer::AddNews(const WaitSession& name, Session* session, WaitNews news) {
  session->news_bytes += news.value.size();
  session->news.push_back(std::move(news));
  if (session->poll != nullptr) FlushSoon(name, session);
}

// The news of one turn of the loop travels together.
void WaitServer::FlushSoon(const WaitSession& name, Session* session) {
  if (std::exchange(session->is_flush_posted, true)) return;
  loop_->Post([this, name] {
    Session* const same = Find(name);
    if (same == nullptr) return;
    same->is_flush_posted = false;
    if (same->poll != nullptr && !same->news.empty()) AnswerPoll(same);
    if (same->is_broken) End(name.asker);
  });
}

void WaitServer::AnswerPoll(Session* session) {
  WaitReply body = {.session = session->number};
  size_t bytes = 0;
  while (!session->news.empty() && body.news.size() < kReadItemsMax && bytes < kWaitReplyBytesMax) {
    bytes += session->news.front().value.size();
    body.news.push_back(std::move(session->news.front()));
    session->news.pop_front();
  }
  session->news_bytes -= bytes;
  session->since_micros = loop_->MonotonicMicros();
  SendWaitReply(body, std::exchange(session->poll, nullptr));
}

void WaitServer::End(ReplicaId asker) {
  const auto it = sessions_.find(asker);
  if (it == sessions_.end()) return;
  Session session = std::move(it->second);
  sessions_.erase(it);
  for (const auto& [id, here] : session.waits) shard_->job_waits()->Cancel(here);
  if (session.poll != nullptr) RefuseWaitRequest(std::move(session.poll));
}

void WaitServer::SetTick() {
  if (sessions_.empty() || std::exchange(is_tick_set_, true)) return;
  loop_->RunAt(loop_->MonotonicMicros() + kTickMicros, [this] {
    is_tick_set_ = false;
    OnTick();
    SetTick();
  });
}

void WaitServer::OnTick() {
  std::vector<ReplicaId> ended;
  for (auto& [asker, session] : sessions_) {
    const int64_t passed = loop_->MonotonicMicros() - session.since_micros;
    if (!shard_->leading() || (session.poll == nullptr && passed >= kSilenceMicrosMax)) {
      ended.push_back(asker);
    } else if (session.poll != nullptr && passed >= kTickMicros) {
      AnswerPoll(&session);
    }
  }
  for (const ReplicaId asker : ended) End(asker);
}

}  // namespace holdfast
