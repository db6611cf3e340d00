// gRPC's server reflection, which lets tools such as grpcurl work without the .proto files.
//
// Thread-safety: thread-safe. Ownership: the table outlives it.

#ifndef HOLDFAST_RPC_REFLECTION_SERVICE_H_
#define HOLDFAST_RPC_REFLECTION_SERVICE_H_

#include <string>

#include "rpc/method_table.h"
#include "rpc/service.h"

namespace holdfast::rpc {

class ReflectionService final : public Service {
 public:
  // `version`: "v1" or "v1alpha".
  ReflectionService(const MethodTable* table, const std::string& version);
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_REFLECTION_SERVICE_H_
