// Looks up host names as the system is set up to: /etc/hosts, then the name servers of
// /etc/resolv.conf, which is read anew whenever no lookup is under way.
//
// A name server that does not answer holds a lookup up for a second, not for the usual five: then
// the next one is asked as well, and whichever answer comes first is taken.
//
// Uses c-ares, as gRPC does, on a thread that sleeps while there is nothing to look up.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_DNS_RESOLVER_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_DNS_RESOLVER_H_

#include <ares.h>

#include <cstddef>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "replication/transport/name_resolver.h"

namespace holdfast {

class DnsResolver final : public NameResolver {
 public:
  struct Options {
    std::string servers;                         // "10.0.0.1:53,10.0.0.2:53"; "": the system's
    absl::Duration patience = absl::Seconds(1);  // with each server; doubles in each round
    int rounds = 3;                              // how often all servers are asked
  };

  DnsResolver() : DnsResolver(Options()) {}
  explicit DnsResolver(const Options& options);
  ~DnsResolver() override;
  DnsResolver(const DnsResolver&) = delete;
  DnsResolver& operator=(const DnsResolver&) = delete;

  void Resolve(const std::string& host, Done done) override;

 private:
  struct Lookup {
    DnsResolver* resolver = nullptr;
    std::string host;
    Done done;
  };

  void Run();
  // False: the resolver is to end.
  bool BeginNew();
  void Begin(Lookup lookup);
  absl::Status Open();
  // Until a name server answers, or is late, or there is something new to look up.
  void Wait();
  static void OnFound(void* lookup, int status, int timeouts, ares_addrinfo* found);

  const Options options_;
  const int wake_;  // an eventfd

  absl::Mutex mutex_;
  std::vector<Lookup> new_ ABSL_GUARDED_BY(mutex_);
  bool ending_ ABSL_GUARDED_BY(mutex_) = false;

  // The thread's own.
  ares_channel channel_ = nullptr;  // only while lookups are under way
  size_t under_way_ = 0;

  std::thread thread_;  // last: starts when the rest is made
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_DNS_RESOLVER_H_
