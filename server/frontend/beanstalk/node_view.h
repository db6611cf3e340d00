// What all connections of this node share, and what it knows of them.
//
// Thread-safety: thread-safe; the counters are read while they change, each by itself.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_NODE_VIEW_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_NODE_VIEW_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <string>

#include "base/monotonic_time.h"
#include "server/engine/client_totals.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/frontend/beanstalk/buffer_watch.h"
#include "server/frontend/beanstalk/refusal_log.h"
#include "server/frontend/beanstalk/request.h"
#include "server/frontend/beanstalk/tube_table.h"

namespace holdfast {
class TlsAcceptor;
class WorkerRegistry;
namespace auth {
class Gatekeeper;
}  // namespace auth
}  // namespace holdfast

namespace holdfast::beanstalk {

struct Counters {
  std::array<std::atomic<uint64_t>, kVerbs> commands{};  // well-formed ones, by Verb
  std::atomic<uint64_t> connections_ever{0};
  // Connections now: all; those that began a put; those that reserved; those that wait.
  std::atomic<uint32_t> connections{0};
  std::atomic<uint32_t> producers{0};
  std::atomic<uint32_t> workers{0};
  std::atomic<uint32_t> waiting{0};
};

// Facts of the process that stats tells.
struct ProcessFacts {
  std::string version;  // begins with the number of the beanstalkd that it is compatible with
  std::string id;       // 16 hexadecimal digits, drawn at start
  std::string hostname;
  std::string os;
  std::string platform;
  MonotonicTime started;

  static ProcessFacts Read();
};

struct NodeView {
  struct Options {
    Engine* engine = nullptr;
    uint32_t job_bytes_max = 0;
    uint64_t binlog_bytes_max = 0;
    std::string address;           // where this port listens
    std::string grpc_address;      // "": gRPC is not served
    OtherNodes* others = nullptr;  // nullptr: there are none
    BufferLimits buffers = {};
    TlsAcceptor* tls = nullptr;
    auth::Gatekeeper* gatekeeper = nullptr;
    WorkerRegistry* workers = nullptr;
  };
  explicit NodeView(const Options& options)
      : engine(options.engine),
        shards(options.engine->Info().shards),
        job_bytes_max(options.job_bytes_max),
        binlog_bytes_max(options.binlog_bytes_max),
        others(options.others),
        tls(options.tls),
        gatekeeper(options.gatekeeper),
        workers(options.workers),
        facts(ProcessFacts::Read()),
        refusals(options.address, options.grpc_address),
        buffers(options.buffers),
        returns(options.engine) {}

  Engine* const engine;
  const uint32_t shards;
  const uint32_t job_bytes_max;
  const uint64_t binlog_bytes_max;  // there is no binlog; told only
  OtherNodes* const others;         // this and the next three may be nullptr
  TlsAcceptor* const tls;
  auth::Gatekeeper* const gatekeeper;
  WorkerRegistry* const workers;
  const ProcessFacts facts;
  std::atomic<bool> draining{false};  // every put is refused
  Counters counters;
  TubeTable tubes;
  RefusalLog refusals;
  BufferBudgets buffers;
  ReturnPath returns;  // closed when the server has stopped

  // What clients of this node do, with `tubes_max` of their tubes.
  ClientTotals Clients(size_t tubes_max) const;
};

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_NODE_VIEW_H_
