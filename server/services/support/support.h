// The services Support and NodeSupport. Their contract is in support.proto.
//
// No call needs a quorum or the disk. A call that waits for other nodes runs on a separate thread,
// which its first use starts.
//
// Bounds: those of CallThread. A call for diagnostics holds 3 MiB for each of at most 4 nodes.
// Thread-safety: Stop from one thread; the rest is thread-safe.
// Ownership: the parts run until Stop has returned. It outlives the servers that use its services.

#ifndef HOLDFAST_SERVER_SERVICES_SUPPORT_SUPPORT_H_
#define HOLDFAST_SERVER_SERVICES_SUPPORT_SUPPORT_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "rpc/method_table.h"
#include "rpc/service.h"

namespace holdfast {

class AddressBook;
class Membership;
class RecentLog;
class RuntimeSettings;
class SupportService;

class Support {
 public:
  struct Parts {
    std::string cluster_id;
    NodeId self;
    const Membership* membership = nullptr;
    AddressBook* names = nullptr;
    RuntimeSettings* settings = nullptr;
    const RecentLog* log = nullptr;
    // The node's own methods, and a loop to call them on. nullptr: its ports are not open yet.
    std::function<const rpc::MethodTable*()> methods;
    Executor* loop = nullptr;
    // As MetricsCollector::Scrape. Only called once `methods` returns a table.
    std::function<bool(std::function<void(const std::string&)>)> scrape;
  };
  explicit Support(const Parts& parts);
  ~Support();

  std::vector<rpc::Service*> services();
  // Ends the calls in flight at once, and rejects later ones.
  void Stop();

 private:
  const std::unique_ptr<SupportService> service_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SUPPORT_SUPPORT_H_
