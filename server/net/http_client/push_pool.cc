#include "server/net/http_client/push_pool.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/logging.h"

namespace holdfast {
namespace {

constexpr size_t kFewPushConnections = 4;

}  // namespace

PushPool::~PushPool() {  // NOLINT(bugprone-exception-escape)
  while (!busy_.empty()) busy_.front().connection->Abort();
  while (!idle_.empty()) idle_.front().connection->Abort();
}

void PushPool::Send(const PushUrl& url, PushRequest request) {
  std::string key = absl::StrCat(url.is_https ? "s" : "p", url.authority);
  const auto known = origins_.find(key);
  if (known != origins_.end() && !known->second.idle.empty()) {
    const Members::iterator member = known->second.idle.back();
    SetBusy(member);
    return member->connection->Start(std::move(request));
  }
  if (!TakePlace(known == origins_.end() ? 0 : known->second.connections)) {
    if (warnings_.Count() > 0) {
      LogEvent(Severity::kWarning, "push_connections_full",
               absl::StrCat("pushes to ", url.authority, " wait for a connection: ", busy_.size(),
                            " of ", connections_max_, " for pushes are busy, and the node has ",
                            parts_.places->Text()));
    }
    return std::move(request.done)(
        {.text = "the node has no connection to spare", .is_unsent = true});
  }
  const Members::iterator member = busy_.emplace(busy_.end());
  member->origin = origins_.try_emplace(std::move(key)).first;
  ++member->origin->second.connections;
  member->connection = std::make_shared<PushConnection>(
      &parts_, url,
      PushConnection::Hooks{.on_idle = [this, member] { SetIdle(member); },
                            .on_end = [this, member] { Forget(member); }});
  member->connection->Start(std::move(request));
}

bool PushPool::TakePlace(size_t origin_connections) {
  const size_t reserved = origin_connections < kFewPushConnections ? 0 : connections_max_ / 4;
  if (busy_.size() + reserved >= connections_max_) return false;
  if (busy_.size() + idle_.size() < connections_max_ && parts_.places->Take()) return true;
  if (idle_.empty()) return false;
  idle_.front().connection->Abort();
  return parts_.places->Take();
}

void PushPool::SetIdle(Members::iterator member) {
  std::list<Members::iterator>& idle = member->origin->second.idle;
  member->is_idle = true;
  member->place_in_origin = idle.insert(idle.end(), member);
  idle_.splice(idle_.end(), busy_, member);
}

void PushPool::SetBusy(Members::iterator member) {
  member->is_idle = false;
  member->origin->second.idle.erase(member->place_in_origin);
  busy_.splice(busy_.end(), idle_, member);
}

void PushPool::Forget(Members::iterator member) {
  if (member->is_idle) SetBusy(member);
  if (--member->origin->second.connections == 0) origins_.erase(member->origin);
  busy_.erase(member);
  parts_.places->Return();
}

}  // namespace holdfast
