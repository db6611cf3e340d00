// One request that only reads (peek, stats, list-tubes), as the queries that it takes.
//
//   NeedsOthers ──yes──▶ SetOthers ──┐
//        └──no───────────────────────┴──▶ NextQuery ─▶ engine ─▶ Take ──true──▶ the reply is there
//                                             ▲                   │
//                                             └───────false───────┘
//
// Bounds: a list of tubes has at most 64 MiB. Thread-safety: thread-compatible; the node's view is
// thread-safe. Ownership: the node's view outlives it.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_INQUIRY_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_INQUIRY_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/auth/permissions.h"
#include "server/engine/client_totals.h"
#include "server/engine/engine.h"
#include "server/frontend/beanstalk/node_view.h"
#include "server/frontend/beanstalk/request.h"

namespace holdfast::beanstalk {

class Inquiry {
 public:
  enum class Progress : uint8_t { kReplied, kNeedsMore };

  // `used`: the tube that the connection uses. `permissions` filter the list of tubes.
  Inquiry(const Request& request, std::string_view used, const NodeView* node,
          std::shared_ptr<const auth::Permissions> permissions = nullptr);
  ~Inquiry();

  Verb verb() const { return verb_; }

  // Whether the reply tells what clients of all nodes do, and SetOthers() was not called yet.
  bool NeedsOthers() const;
  // What clients of the other nodes do; not nullptr.
  void SetOthers(std::shared_ptr<const ClientTotals> others);

  // What to ask the engine next.
  Query NextQuery() const;
  // Takes the engine's answer to NextQuery(), which must be OK, and appends the reply if there is
  // no more to ask. Error: the answer cannot be read, and nothing was appended.
  absl::StatusOr<Progress> Take(const QueryResult& result, std::string* reply);

 private:
  class TubeList;

  absl::StatusOr<Progress> Peek(const QueryResult& result, std::string* reply) const;
  void StatsOfTube(const QueryResult& result, std::string* reply) const;
  Progress StatsOfNode(const QueryResult& result, std::string* reply);
  Progress ListTubes(const QueryResult& result, std::string* reply);

  const NodeView* const node_;
  const std::shared_ptr<const auth::Permissions> permissions_;
  const Verb verb_;
  const JobId job_;         // peek, stats-job
  const std::string tube_;  // stats-tube, peek-ready and the like
  std::shared_ptr<const ClientTotals> others_;
  std::unique_ptr<TubeList> tubes_;      // stats, list-tubes
  std::unique_ptr<ShardTotals> totals_;  // stats: the answer to the first query
  std::string after_;                    // list-tubes: the last queue that the engine has listed
};

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_INQUIRY_H_
