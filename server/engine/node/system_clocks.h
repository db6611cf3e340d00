// This machine's clocks, as Linux has them.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_ENGINE_NODE_SYSTEM_CLOCKS_H_
#define HOLDFAST_SERVER_ENGINE_NODE_SYSTEM_CLOCKS_H_

#include <cstdint>
#include <string>

#include "replication/node/cluster_clock.h"

namespace holdfast {

class SystemClocks final : public MachineClocks {
 public:
  // Reads the boot id, which does not change while a process runs.
  SystemClocks();

  int64_t BootMicros() const override;
  int64_t WallMicros() const override;
  std::string BootId() const override { return boot_id_; }

 private:
  std::string boot_id_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_NODE_SYSTEM_CLOCKS_H_
