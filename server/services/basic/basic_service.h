// The service holdfast.basic.v1.JobQueue. It turns its calls into the engine's commands.
//
// Thread-safety: thread-safe (every loop calls it). Ownership: the environment outlives it.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_BASIC_SERVICE_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_BASIC_SERVICE_H_

#include "rpc/service.h"
#include "server/services/jobs/service.h"

namespace holdfast {

namespace basic::v1 {
class DeleteRequest;
class DeleteResponse;
class EnqueueManyRequest;
class EnqueueManyResponse;
class EnqueueRequest;
class EnqueueResponse;
class FailRequest;
class FailResponse;
class WaitRequest;
class WaitResponse;
}  // namespace basic::v1

class BasicService final : public rpc::Service {
 public:
  explicit BasicService(const CallEnvironment* environment);

  void Enqueue(rpc::Call*, const basic::v1::EnqueueRequest*, basic::v1::EnqueueResponse*);
  void EnqueueMany(rpc::Call*, const basic::v1::EnqueueManyRequest*,
                   basic::v1::EnqueueManyResponse*);
  void Wait(rpc::Call*, const basic::v1::WaitRequest*, basic::v1::WaitResponse*);
  void Delete(rpc::Call*, const basic::v1::DeleteRequest*, basic::v1::DeleteResponse*);
  void Fail(rpc::Call*, const basic::v1::FailRequest*, basic::v1::FailResponse*);
  // Reserve: ReserveStream.

 private:
  const CallEnvironment* const environment_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_BASIC_SERVICE_H_
