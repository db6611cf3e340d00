// A connection to Holdfast: the generated calls, with deadlines and safe retries.
//
//   holdfast::Client client({.endpoint = "node-1:7400, node-2:7400, node-3:7400"});
//   absl::StatusOr<uint64_t> id = client.Enqueue("mail", "hello");
//   auto response = client.Call(&holdfast::v1::Holdfast::Stub::Kick, request);  // any other call
//
// Retries. A call that could not be executed, or whose answer is lost (IsPassing in status.h), is
// repeated until the deadline: at the other nodes first, then with growing pauses. A full queue
// fails the call at once. A request that has a request_id field and none set gets one, so that a
// retry cannot do its work twice; the cluster remembers it for as long as a retry may come, or
// until a later call releases it (id_slot.h). Methods without that field do no harm when they are
// repeated. If an attempt may have changed something, and a node rejects its retry without looking
// up the id (doubt.h), the error is UNKNOWN with the reason OUTCOME_UNKNOWN.
//
// Versions. The first call to each node asks for its version. If the node is too old, calls fail
// with UNIMPLEMENTED and the reason SERVER_TOO_OLD, and send nothing (server_check.h).
//
// Silence. If an enqueue or a settlement has no response after half a second, or longer in a slow
// cluster, a copy with the same request id goes to another node (overlapped_call.h).
//
// Leaders. If the nodes advertise their addresses, enqueues, reserves and settlements go straight
// to the leader of their queue (routes.h). After a failure there, they use the endpoints again.
//
// Threads. If many threads enqueue, reserve or delete single jobs of one queue at the same time,
// they share calls (joint_calls.h). So use one Client for all threads.
//
// Warnings. The client logs those of every response on standard error (client_warnings.h).
// A guard fails its call with WARNING_REJECTED, unless Options::accept has its code.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_CLIENT_CLIENT_H_
#define HOLDFAST_CLIENT_CLIENT_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "absl/base/call_once.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/client_warnings.h"
#include "client/cluster_latency.h"
#include "client/credentials.h"
#include "client/duration.h"
#include "client/enqueue_options.h"
#include "client/id_slot.h"
#include "client/job_handle.h"
#include "client/job_message.h"
#include "client/job_result.h"
#include "client/nodes.h"
#include "client/overlap_paths.h"
#include "client/pending_handle.h"
#include "client/pending_renewer.h"
#include "client/routes.h"
#include "client/status.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/admin.grpc.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"

namespace holdfast {

class JointCalls;

// 128 random bits as text: a request_id that no one else uses.
std::string MakeRequestId();
// How long the cluster is to remember the request ids of calls that are repeated within `timeout`,
// as holdfast.proto asks for it; at most 5 minutes.
absl::Duration RequestIdLifetime(absl::Duration timeout);

class Client {
 public:
  struct Options {
    // HOST:PORT of a node, or of several nodes of one cluster, with commas between them
    // (endpoint_list.h). They stand in for each other: the first that answers is used until it
    // does not.
    std::string endpoint = "127.0.0.1:7400";
    // Until a call's answer, all retries included; the `wait` of a request is added to it.
    absl::Duration timeout = absl::Seconds(15);
    // Sent bodies and received jobs are bounded by the server.
    int message_bytes_max = 128 << 20;
    // Called with a line for people when a node that was waited for does not answer and the call
    // goes on, at another node if there is one. From any thread. May be empty.
    std::function<void(const std::string&)> on_notice = nullptr;
    // TLS and a token. Default: neither.
    ClientCredentials credentials = {};
    // Adds attributes, such as a W3C traceparent, to the jobs of every kind of Enqueue. Runs on
    // the caller's thread. May be empty.
    std::function<void(std::map<std::string, std::string>*)> inject = nullptr;
    // False: connect only to `endpoint`, even if nodes name the leader of a queue. A client with a
    // token and without TLS never follows them.
    bool follow_leaders = true;
    // kError: a call that would get a warning fails instead (IsRejectedWarning in status.h), unless
    // it settles a job. Unset: HOLDFAST_WARNINGS, or else kWarn.
    std::optional<WarningMode> warnings = std::nullopt;
    // The codes of warnings that are neither logged nor rejected, with commas between them.
    // Unset: HOLDFAST_SILENCE_WARNINGS.
    std::optional<std::string> silence_warnings = std::nullopt;
    // The codes of guards that reject no call of this client, with commas between them. Silenced
    // codes are accepted too. Unset: HOLDFAST_ACCEPT.
    std::optional<std::string> accept = std::nullopt;

    // The default options, with the endpoint and credentials from the command line's variables:
    // HOLDFAST_ENDPOINT, _USE_TLS, _CA, _CERT, _KEY, _SERVER_NAME, _TOKEN and _TOKEN_FILE. An empty
    // one counts as unset. A token file wins over HOLDFAST_TOKEN. If it holds a JWT, token_source
    // is set, and reads the file again whenever it has changed.
    // INVALID_ARGUMENT: the message names the cause, but never a secret.
    static absl::StatusOr<Options> FromEnvironment();
  };
  explicit Client(const Options& options);

  // INVALID_ARGUMENT: the endpoint, the credentials or HOLDFAST_WARNINGS are wrong. Every call
  // fails with it.
  const absl::Status& status() const { return status_; }

  // Adds a job and returns its id once the job is on stable storage.
  // RESOURCE_EXHAUSTED: the queue is full. DetailsOf (status.h) gives the reason of any error.
  absl::StatusOr<uint64_t> Enqueue(const std::string& queue, std::string body,
                                   const EnqueueOptions& options = {});
  // Like Enqueue, and also says whether the job was a duplicate.
  absl::StatusOr<EnqueuedJob> EnqueueWithResult(const std::string& queue, std::string body,
                                                const EnqueueOptions& options = {});
  // Adds jobs in batches, and returns a result or an error for each item. If a whole batch fails,
  // the later jobs are not sent and get ABORTED. If CheckJobText refuses an item, none is sent.
  [[nodiscard]] std::vector<absl::StatusOr<EnqueuedJob>> EnqueueItems(
      const std::string& queue, std::vector<EnqueueItem> items);
  // Like EnqueueItems, with the same options for all jobs.
  // INVALID_ARGUMENT: several bodies share a dedup_key without ON_REPEAT_REPLACE.
  [[nodiscard]] std::vector<absl::StatusOr<uint64_t>> EnqueueMany(const std::string& queue,
                                                                  std::vector<std::string> bodies,
                                                                  EnqueueOptions options = {});
  // Adds a job inside a database transaction. It runs after its release, or `timeout` (1 s to 1 h)
  // after its last renewal. Errors: as Enqueue.
  absl::StatusOr<PendingHandle> EnqueuePending(const std::string& queue, std::string body,
                                               EnqueueOptions options = {},
                                               absl::Duration timeout = absl::Minutes(1));
  // Leases the next job. Returns no job if none becomes ready within `wait`, at most a day.
  absl::StatusOr<std::optional<JobHandle>> Reserve(const std::string& queue,
                                                   absl::Duration wait = absl::ZeroDuration());
  // NOT_FOUND: there is no such job or queue.
  absl::StatusOr<v1::Job> GetJob(uint64_t id);
  absl::StatusOr<v1::Queue> GetQueue(const std::string& name);

  // Adds a job that keeps a record, waits for it, and returns its result. Errors: as Enqueue,
  // WaitForJob and ResultOf (job_result.h).
  absl::StatusOr<std::string> EnqueueAndWait(const std::string& queue, std::string body,
                                             EnqueueOptions options = {},
                                             const WaitOptions& wait = {});
  // Returns the job, without its body, once it is finished or buried, or as it is at the timeout.
  // If the job is replaced, this waits for its successor. It goes on at another node if one fails.
  // NOT_FOUND: there is no such job, or it has finished without a record.
  absl::StatusOr<v1::Job> WaitForJob(uint64_t id, const WaitOptions& options = {});
  // Removes a job, even from a worker, and keeps its record for at least 5 minutes.
  // NOT_FOUND: there is no such job, or it has finished.
  absl::Status CancelJob(uint64_t id);
  // Enqueues a copy of a finished job, and returns the copy's id.
  // NOT_FOUND: it has no record. FAILED_PRECONDITION: it has not finished.
  absl::StatusOr<uint64_t> RerunJob(uint64_t id);
  // Stores a message for a workflow, once even if the call is retried.
  // NOT_FOUND: there is no such job. RESOURCE_EXHAUSTED: it has too many messages.
  // INVALID_ARGUMENT: a name is not UTF-8, or the data does not have its format.
  absl::StatusOr<SentJobMessage> SendMessage(const JobMessage& message);

  // Calls a unary method of any service of the node. Errors: as the method documents them;
  // DEADLINE_EXCEEDED; SERVER_TOO_OLD for ResumeQueueRequest.only_holds below feature level 10.
  // An enqueue adds all its jobs or none, unless it sets per_job_results. A Kick without `from`
  // takes only buried jobs, also at a node of 0.5.0.
  template <class Stub, class Request, class Response>
  absl::StatusOr<Response> Call(grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                             Response*),
                                Request request) {
    return Invoke<Response>(
        &request, [&](const Node& node, grpc::ClientContext* context, Response* response) {
          if constexpr (std::is_same_v<Stub, v1::Holdfast::Stub> &&
                        requires { OverlapPathOf(request); }) {
            return SendOverlapped(OverlapPathOf(request), MonotonicTime::Now(), node, context,
                                  request, response);
          } else {
            return ((*StubOf<Stub>(node)).*method)(context, request, response);
          }
        });
  }
  // The same without a generated stub. `path` is "/PACKAGE.SERVICE/METHOD".
  template <class Response, class Request>
  absl::StatusOr<Response> Call(const std::string& path, Request request) {
    return Invoke<Response>(
        &request, [&](const Node& node, grpc::ClientContext* context, Response* response) {
          return node.Call(path, context, request, response);
        });
  }

  // What the node is and what it takes, even if it is too old for other calls.
  // Errors: as the method documents them; DEADLINE_EXCEEDED.
  absl::StatusOr<v1::NodeInfo> GetNodeInfo();

  // For streams and for what Call does not do. Of several endpoints it uses the first that answers;
  // if there are names among them the first call of this looks them up, and may block. With TLS
  // and no server_name, it is the stub of the node in use, because each node has a different name.
  // It does not check the node's version.
  v1::Holdfast::Stub* stub();
  // The nodes one by one, for streams that move from one to another.
  Nodes* nodes() { return &nodes_; }
  // Like Node::CheckVersion, but it gives up on a silent node early if there is another.
  absl::Status CheckNode(const Node& node, MonotonicTime deadline,
                         uint32_t level = kOldestServerLevel);
  // The leaders that nodes have named. nullptr: this client does not follow them.
  Routes* routes() { return routes_.get(); }
  // Call does not cover streams, so their owners reject and log warnings through this.
  ClientWarnings* warnings() { return &warnings_; }
  const Options& options() const { return options_; }
  // Calls on_notice: `node` failed with `why` and `next`, perhaps the same, is tried.
  void Notice(const Node& node, const absl::Status& why, const Node& next) const;

 private:
  friend class JobHandle;
  friend class JointCalls;
  friend class Worker;

  enum class Repeat : uint8_t { kAlways, kIfNothingWasDone };
  using Attempt = std::function<grpc::Status(const Node&, grpc::ClientContext*)>;
  struct Routing {
    // Gives the request's key for a number of shards. Empty: it is not routed.
    std::function<std::string(uint32_t)> key = nullptr;
    absl::Duration wait = absl::ZeroDuration();  // that the request allows the server
    const grpc::protobuf::MessageLite* request = nullptr;
    uint32_t level = kOldestServerLevel;  // that the node must have. 0: any node will do
  };
  // How far an attempt got. Only after kCall may the node have the request.
  enum class Reached : uint8_t { kNothing, kCheck, kCall };

  Client(const Options& options, const absl::StatusOr<std::vector<std::string>>& endpoints);
  std::vector<absl::StatusOr<EnqueuedJob>> EnqueueSpecs(const std::string& queue,
                                                        std::vector<v1::JobSpec> specs);
  // Adds a request id to `*request`, and repeats `send`, which sends it.
  template <class Response, class Request, class Send>
  absl::StatusOr<Response> Invoke(Request* request, const Send& send) {
    absl::Duration timeout = options_.timeout;
    Repeat repeat = Repeat::kAlways;
    std::optional<IdSlot> slot;
    if constexpr (std::is_same_v<Request, v1::KickRequest>) {
      if (request->from() == v1::KICK_FROM_UNSPECIFIED) request->set_from(v1::KICK_FROM_BURIED);
    }
    if constexpr (requires { request->set_request_id(""); }) {
      if (request->request_id().empty() && MayHaveRequestId(*request)) {
        SetNewRequestId(request, &slot);
        if constexpr (requires { request->request_id_lifetime(); }) {
          *request->mutable_request_id_lifetime() = ToProto(RequestIdLifetime(timeout));
        }
      }
      if (request->request_id().empty()) repeat = Repeat::kIfNothingWasDone;
    }
    Routing routing = {.request = request};
    if constexpr (std::is_same_v<Request, v1::ResumeQueueRequest>) {
      if (request->only_holds()) routing.level = 10;  // 0.5.0 would end the pause too
    }
    if constexpr (requires { request->wait().seconds(); }) {
      routing.wait = FromProto(request->wait());
      timeout += routing.wait;
    }
    if constexpr (requires { RouteKeyOf(*request, 1); }) {
      if (routes_ != nullptr)
        routing.key = [request](uint32_t shards) { return RouteKeyOf(*request, shards); };
    }
    const MonotonicTime deadline = MonotonicTime::Now() + timeout;
    Response response;
    const auto attempt = [&](const Node& node, grpc::ClientContext* context) {
      if constexpr (std::is_same_v<Request, v1::WaitForJobRequest>) {
        // A retry waits only for the rest of the time, so that its answer beats the deadline.
        const absl::Duration left = deadline - options_.timeout - MonotonicTime::Now();
        *request->mutable_wait() =
            ToProto(std::min(FromProto(request->wait()), std::max(left, absl::ZeroDuration())));
      }
      grpc::Status answer = send(node, context, &response);
      if constexpr (std::is_same_v<Request, v1::CompleteRequest>) {
        // The old id would get the same refusal. The lease keeps a new one from acting twice.
        if (IsOutboxFull(FromGrpc(answer))) SetNewRequestId(request, &slot);
      }
      return answer;
    };
    const absl::Status status = Retry(deadline, repeat, attempt, routing);
    if (status.ok()) {
      TakeWarnings(&response);
      return response;
    }
    if constexpr (requires { request->set_give_back(true); }) {
      // What the lost answer leased would otherwise stay leased until it expires.
      if (!NothingWasDone(status)) {
        request->set_give_back(true);
        GiveBack([&](const Node& node, grpc::ClientContext* context) {
          return send(node, context, &response);
        });
      }
    }
    return status;
  }
  template <class Response>
  void TakeWarnings([[maybe_unused]] Response* response) {
    if constexpr (requires { response->warnings(0).code(); }) warnings_.Log(response->warnings());
    // Users compare these values, and send them back.
    if constexpr (std::is_same_v<Response, v1::Queue> || std::is_same_v<Response, v1::JobGroup> ||
                  std::is_same_v<Response, v1::QueueDefaults>) {
      response->clear_warnings();
    }
  }
  template <class Stub>
  static auto StubOf(const Node& node) {
    if constexpr (std::is_same_v<Stub, v1::Cluster::Stub>) {
      return node.cluster();
    } else if constexpr (std::is_same_v<Stub, v1::Holdfast::Stub>) {
      return node.holdfast();
    } else {
      return std::make_unique<Stub>(node.shared_channel());
    }
  }
  // Fills `*slot` if the request can use one.
  template <class Request>
  static void SetNewRequestId(Request* request, std::optional<IdSlot>* slot) {
    if constexpr (requires { request->request_id_in_slot(); }) {
      bool suits_slot = true;
      // A slot would turn an enqueue of all or nothing into one with results per job.
      if constexpr (requires { request->per_job_results(); }) {
        suits_slot = request->per_job_results();
      }
      if constexpr (requires { request->request_sequence(); }) {
        suits_slot &= request->request_sequence() == 0;
      }
      if (suits_slot) {
        (slot->has_value() ? **slot : slot->emplace()).Identify(request);
        return;
      }
    }
    request->set_request_id(MakeRequestId());
  }
  template <class Request>
  static bool MayHaveRequestId(const Request& request) {
    // The server kicks more than 1000 jobs in steps, of which it remembers nothing.
    if constexpr (std::is_same_v<Request, v1::KickRequest>) return request.max_jobs() <= 1000;
    return true;
  }
  absl::Status Retry(MonotonicTime deadline, Repeat repeat, const Attempt& plain_attempt,
                     const Routing& routing);
  // Returns the error that explains most, which may describe only one of the attempts.
  absl::Status TryNodes(MonotonicTime deadline, Repeat repeat, const Attempt& attempt,
                        const Routing& routing);
  // One attempt at the leader, if one is known. nullopt: none is.
  std::optional<absl::Status> TryLeader(MonotonicTime deadline, const Attempt& attempt,
                                        const Routing& routing);
  // One short attempt, of which nobody waits for the result.
  void GiveBack(const Attempt& attempt);
  absl::Status Try(const Node& node, MonotonicTime deadline, Repeat repeat, const Attempt& attempt,
                   const Routing& routing, Reached* reached);
  // Like Node::Call, with copies at other nodes if `node` stays silent after `begin`.
  grpc::Status SendOverlapped(const char* path, MonotonicTime begin, const Node& node,
                              grpc::ClientContext* context,
                              const grpc::protobuf::MessageLite& request,
                              grpc::protobuf::MessageLite* response);
  // Makes one attempt, and learns the latency from it.
  absl::Status SendOnce(const Node& node, MonotonicTime deadline, const Attempt& attempt,
                        const Routing& routing);

  const Options options_;
  ClientWarnings warnings_;
  const absl::Status status_;
  const std::vector<std::string> endpoints_;
  Nodes nodes_;
  ClusterLatency latency_;
  const std::unique_ptr<Routes> routes_;
  const std::shared_ptr<JointCalls> joint_;  // nullptr: each call travels alone
  absl::once_flag stub_once_;
  std::unique_ptr<v1::Holdfast::Stub> stub_;  // of several nodes
  PendingRenewer renewer_{this};              // last, because its thread uses the others
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_CLIENT_H_
