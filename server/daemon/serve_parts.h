// The five parts of a node that `holdfast serve` runs. Each is built from the parts before it,
// which outlive it, and cannot reach those after it. A function takes the earliest part that has
// what it needs. Callbacks into a later part are connected in serve.cc.
//
// Thread-safety: the main thread sets the pointers while the node starts.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_PARTS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_PARTS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rpc/service.h"
#include "server/auth/auth.h"
#include "server/auth/auth_options.h"
#include "server/cluster/cluster_admin.h"
#include "server/cluster/cluster_node.h"
#include "server/cluster/cluster_service.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/feature_upgrade.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/node_report.h"
#include "server/cluster/old_data_raise.h"
#include "server/cluster/peers/bootstrap.h"
#include "server/cluster/peers/inviter.h"
#include "server/cluster/security_keeper.h"
#include "server/cluster/status/client_counts.h"
#include "server/cluster/status/cluster_monitor.h"
#include "server/config/memory_budget.h"
#include "server/daemon/ballast.h"
#include "server/daemon/clock_keeper.h"
#include "server/daemon/disk_probe.h"
#include "server/daemon/disk_watch.h"
#include "server/daemon/start_check.h"
#include "server/engine/node/node_engine.h"
#include "server/frontend/beanstalk/beanstalk_server.h"
#include "server/frontend/grpc/grpc_server.h"
#include "server/frontend/json/json_api.h"
#include "server/net/connection_limit.h"
#include "server/net/descriptors.h"
#include "server/net/http/http_server.h"
#include "server/net/lazy_loop.h"
#include "server/net/tls/node_tls.h"
#include "server/services/backup/backup_service.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/manage/manager.h"
#include "server/services/metrics/layout_watch.h"
#include "server/services/metrics/member_metrics.h"
#include "server/services/metrics/metered_engine.h"
#include "server/services/metrics/metrics_collector.h"
#include "server/services/metrics/redundancy_metrics.h"
#include "server/services/metrics/second_cluster_watch.h"
#include "server/services/metrics/standby_metrics.h"
#include "server/services/metrics/timed_log_store.h"
#include "server/services/outbox/outbox_works.h"
#include "server/services/placement/placement_metrics.h"
#include "server/services/push/http/http_push_sender.h"
#include "server/services/push/pusher.h"
#include "server/services/schedule/recurring_jobs.h"
#include "storage/scrubber.h"

namespace holdfast {

class RuntimeSettings;
class Support;

// Lives as long as the process.
struct ServedProcess {
  MemoryBudget memory;
  DescriptorShares descriptors;
  std::unique_ptr<ConnectionLimit> connections;  // over all listeners
  std::shared_ptr<RuntimeSettings> settings;
  std::unique_ptr<NodeTls> tls;
  WorkerRegistry workers;
  auth::AuthOptions auth_settings;     // with the files that the start has checked
  std::unique_ptr<auth::Auth> auth;    // starts with the services
  std::unique_ptr<AddressBook> names;  // of the other nodes
};

// Where the ports listen (port_addresses.h). Empty: the port is closed.
struct PortAddresses {
  std::string grpc;
  std::string http;
  std::string beanstalk;
  std::string sqs;
  std::string warning;  // why the other members cannot reach them; or empty
  bool operator==(const PortAddresses&) const = default;
};

// Lives while the data directory is locked.
struct ServedData {
  explicit ServedData(ServedProcess* earlier) : process(*earlier) {}

  ServedProcess& process;

  std::unique_ptr<DataDir> dir;
  PortAddresses addresses;
  std::string damage;  // that a lone node found before this start
  std::unique_ptr<SecurityKeeper> security;
  std::vector<std::string> logged_open_doors;  // on the reporter's thread
  std::unique_ptr<DiskProbe> probe;
  std::unique_ptr<ClockKeeper> clock;
  bool is_new_alone = false;    // this start made the data directory, and a cluster of this node
  bool founds_cluster = false;  // this start made the cluster, alone or with others
  // This start found the restored data of one of several founders.
  bool is_restored_founder = false;
  bool has_drill_mark = false;               // drill_mark.h
  std::optional<uint32_t> replicas_at_join;  // the cluster's setting, if this start joined it
  std::unique_ptr<TimedLogStore> log;
  std::unique_ptr<Ballast> ballast;
  std::unique_ptr<StateStore> state;
  std::unique_ptr<Scrubber> scrubber;
  // Keeps a recovered node visible to its rivals until the gRPC port opens (recovered_start.h).
  std::shared_ptr<void> early_port;
};

// Lives while the node takes part in its cluster.
struct ServedMember {
  explicit ServedMember(ServedData* earlier) : process(earlier->process), data(*earlier) {}

  bool has_others() const { return membership->Get()->members.size() > 1; }

  ServedProcess& process;
  ServedData& data;

  std::unique_ptr<NodeEngine> engine;
  std::unique_ptr<MeteredEngine> metered;  // the engine as the frontends see it
  MemberMetrics member_metrics;
  RedundancyMetrics redundancy_metrics;
  StandbyMetrics standby_metrics;
  LayoutWatch layout;
  SecondClusterWatch second_cluster;
  PlacementMetrics placement_metrics;
  std::unique_ptr<Membership> membership;
  std::unique_ptr<ClusterNode> cluster;
  std::unique_ptr<ClusterAdmin> admin;
  std::unique_ptr<NodeReporter> reporter;
  std::unique_ptr<StartCheck> start_check;  // on the reporter's thread
  LazyLoop start_check_thread{"start_check"};
  std::unique_ptr<ClusterMonitor> monitor;
  std::unique_ptr<DiskWatch> disk_watch;
  std::unique_ptr<ClientCounts> clients;  // of the other nodes
  std::unique_ptr<FeatureUpgrade> upgrade;
  std::unique_ptr<OldDataRaise> raise;
  std::unique_ptr<ClusterService> service;
  std::unique_ptr<BootstrapService> bootstrap;
  std::unique_ptr<Inviter> inviter;
};

// Needs a running engine.
struct ServedServices {
  explicit ServedServices(ServedMember* earlier)
      : process(earlier->process), data(earlier->data), member(*earlier) {}

  ServedProcess& process;
  ServedData& data;
  ServedMember& member;

  std::unique_ptr<BackupService> backups;
  std::unique_ptr<HttpPushSender> push_sender;
  std::vector<std::unique_ptr<Pusher>> pushers;  // by shard
  std::unique_ptr<MetricsCollector> collector;
  std::unique_ptr<RecurringJobs> schedules;
  std::vector<std::unique_ptr<OutboxWorks>> outboxes;  // by shard
  std::unique_ptr<rpc::Service> push_service;
  std::unique_ptr<rpc::Service> placement_service;
  std::unique_ptr<Manager> manager;
  std::shared_ptr<Support> support;
};

// The bound address of each open port. Empty until all ports are open, so while it is empty, other
// threads must not read the parts that start late.
using ListeningPorts = std::map<TlsListener, std::string>;

// Lives while clients can connect. A function that only reports or warns takes listening() instead.
struct ServedPorts {
  explicit ServedPorts(ServedServices* earlier)
      : process(earlier->process),
        data(earlier->data),
        member(earlier->member),
        services(*earlier) {}

  // Any thread.
  ListeningPorts listening() const {
    if (!has_open_ports) return {};
    ListeningPorts addresses = {{kGrpcTls, grpc->address()}};
    if (beanstalk != nullptr) addresses[kBeanstalkTls] = beanstalk->address();
    if (http != nullptr) addresses[kHttpTls] = http->address();
    if (sqs != nullptr) addresses[kSqsTls] = sqs->address();
    return addresses;
  }

  ServedProcess& process;
  ServedData& data;
  ServedMember& member;
  ServedServices& services;

  std::unique_ptr<GrpcServer> grpc;
  std::unique_ptr<BeanstalkServer> beanstalk;  // may be nullptr
  std::unique_ptr<JsonApi> json_api;           // may be nullptr
  std::unique_ptr<HttpServer> http;            // may be nullptr
  std::unique_ptr<HttpServer> sqs;             // may be nullptr
  // Other threads may read grpc, beanstalk, http and sqs from then on.
  std::atomic<bool> has_open_ports = false;
};

// All that the services need of the ports, which open later. Only requests call these.
struct PortCallbacks {
  std::function<void(MetricsText*)> write_metrics;
  std::function<bool()> is_draining;
  std::function<const rpc::MethodTable*()> methods;  // gives nullptr until all ports are open
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_PARTS_H_
