// One attempt of a unary call. While its node is silent, copies go to other nodes.
//
// The first success wins, and puts its node to use. A temporary error decides nothing while another
// copy is open. Any other error ends the attempt with an unknown outcome, so the caller's retry
// finds out what happened. The calling thread drives all copies, without a timer.
//
// A copy for a node of unknown version begins as a call of GetNodeInfo (server_check.h).
//
// Invariant: Run cancels every copy before it returns, so the request's slot may be used again.
// Bounds: three copies are open at most, including the original, and one at each node.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLIENT_OVERLAPPED_CALL_H_
#define HOLDFAST_CLIENT_OVERLAPPED_CALL_H_

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/client.h"
#include "client/cluster_latency.h"
#include "client/nodes.h"
#include "grpcpp/generic/generic_stub.h"
#include "grpcpp/grpcpp.h"

namespace holdfast {

class OverlappedCall {
 public:
  // `path`: "/PACKAGE.SERVICE/METHOD". The node has been silent since `begin`.
  OverlappedCall(Client* client, ClusterLatency* latency, const char* path, MonotonicTime begin)
      : client_(client), latency_(latency), path_(path), begin_(begin) {}
  ~OverlappedCall();

  // Like Node::Call. Call it once. REQUIRES: the request has an id.
  grpc::Status Run(const Node& node, grpc::ClientContext* context,
                   const grpc::protobuf::MessageLite& request,
                   grpc::protobuf::MessageLite* response);

 private:
  struct Copy {
    Node* chosen = nullptr;  // nullptr: this is the original
    std::shared_ptr<const Node> connection;
    std::unique_ptr<grpc::ClientContext> own_context;
    const Node* node = nullptr;
    grpc::ClientContext* context = nullptr;
    std::unique_ptr<grpc::ClientAsyncResponseReader<grpc::ByteBuffer>> reader;
    grpc::ByteBuffer response;
    grpc::Status status;
    MonotonicTime sent;
    bool is_open = false;
    bool is_check = false;  // it has only asked for the node's version
  };

  void Start(Copy* copy);
  // Starts a copy other than the original, with a new context.
  void StartCopy(Copy* copy);
  // Takes the end of a copy that is_check, and sends the request. False: the node has failed.
  bool FollowCheck(Copy* copy);
  // Sends a copy to the next node that has none, and plans the one after it.
  void AddCopy();
  // The next copy that ends. nullptr: none has by `deadline`.
  Copy* Await(MonotonicTime deadline);
  void CancelOpen();
  // Puts the copy's node to use, and leaves the original's if that is still silent.
  void Prefer(const Copy& copy);
  // Waits for a success or a lasting error, or until no copy is open. Returns the last that ended.
  Copy* Race(grpc::protobuf::MessageLite* response);

  Client* const client_;
  ClusterLatency* const latency_;
  const std::string path_;
  const MonotonicTime begin_;
  grpc::ByteBuffer request_;
  grpc::CompletionQueue completions_;
  std::list<Copy> copies_;  // the original first
  size_t open_ = 0;
  std::vector<Node*> turns_;  // the nodes for further copies, the next one first
  absl::Duration patience_;
  absl::Duration pause_;
  MonotonicTime next_copy_;
  size_t in_doubt_ = 0;  // copies that have failed, but may have been executed
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_OVERLAPPED_CALL_H_
