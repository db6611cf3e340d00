// A node that asks two others over real gRPC on loopback.

#include "server/cluster/status/client_counts.h"

#include <grpc/grpc.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <atomic>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

constexpr char kCluster[] = "0123456789abcdef0123456789abcdef";
constexpr NodeId kSelf(1);

// A node with two clients, one of which waits for mail.
class Other final : public peer::v1::Report::CallbackService {
 public:
  explicit Other(NodeId node) : node_(node) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }
  ~Other() override { server_->Shutdown(std::chrono::system_clock::now()); }

  int port() const { return port_; }
  std::atomic<int> asked{0};
  std::atomic<bool> silent{false};

  grpc::ServerUnaryReactor* GetReport(grpc::CallbackServerContext* context,
                                      const peer::v1::GetReportRequest* request,
                                      peer::v1::NodeReport* response) override {
    ++asked;
    if (silent) return new Silence();
    response->set_cluster_id(kCluster);
    response->set_node_id(node_.value());
    if (request->with_clients()) {
      FillClients({.connections = 2,
                   .producers = 1,
                   .workers = 1,
                   .waiting = 1,
                   .tubes = {{"mail", {.users = 1, .watchers = 2, .waiters = 1}}}},
                  response->mutable_clients());
    }
    auto* const reactor = context->DefaultReactor();
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }

 private:
  class Silence final : public grpc::ServerUnaryReactor {
    void OnCancel() override { Finish(grpc::Status::CANCELLED); }
    void OnDone() override { delete this; }
  };
  const NodeId node_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

class ClientCountsTest : public ::testing::Test {
 protected:
  ClientCountsTest() {
    static const bool kKept = (grpc_init(), true);
    EXPECT_TRUE(kKept);
    MembersView view;
    view.version = 1;
    view.members[kSelf] = {.node = kSelf, .disk = DiskId(101), .address = "127.0.0.1:1"};
    for (const Other* other : {&second_, &third_}) {
      const NodeId node(other == &second_ ? 2 : 3);
      view.members[node] = {.node = node,
                            .disk = DiskId(100 + node.value()),
                            .address = absl::StrCat("127.0.0.1:", other->port())};
    }
    membership_ = std::make_unique<Membership>(view);
  }
  ~ClientCountsTest() override { counts_->Stop(); }

  // The times that matter to a test are set there; the others are as good as endless or zero.
  void Start(ClientCounts::Options options) {
    options.cluster_id = kCluster;
    options.self = kSelf;
    options.nodes_up = [this] { return up_; };
    counts_ = std::make_unique<ClientCounts>(options, membership_.get(), nullptr);
  }
  beanstalk::ClientTotals Ask() {
    beanstalk::ClientTotals totals;
    absl::Notification done;
    counts_->AskClients([&](const std::shared_ptr<const beanstalk::ClientTotals>& known) {
      totals = *known;
      done.Notify();
    });
    EXPECT_TRUE(done.WaitForNotificationWithTimeout(absl::Seconds(30)));
    return totals;
  }

  Other second_{NodeId(2)};
  Other third_{NodeId(3)};
  std::set<NodeId> up_ = {kSelf, NodeId(2), NodeId(3)};
  std::unique_ptr<Membership> membership_;
  std::unique_ptr<ClientCounts> counts_;
};

TEST_F(ClientCountsTest, ClientsOfAllOtherNodesAreSummedUp) {
  Start({.patience = absl::Seconds(30), .fresh_for = absl::Hours(1)});
  const beanstalk::ClientTotals totals = Ask();
  EXPECT_EQ(totals.connections, 4u);
  EXPECT_EQ(totals.producers, 2u);
  EXPECT_EQ(totals.workers, 2u);
  EXPECT_EQ(totals.waiting, 2u);
  ASSERT_EQ(totals.tubes.size(), 1u);
  EXPECT_EQ(totals.tubes.at("mail").users, 2u);
  EXPECT_EQ(totals.tubes.at("mail").watchers, 4u);
  EXPECT_EQ(totals.tubes.at("mail").waiters, 2u);
  EXPECT_EQ(Ask().connections, 4u);
  EXPECT_EQ(second_.asked, 1) << "what is fresh is not asked for again";
}

TEST_F(ClientCountsTest, ASilentNodeCountsAsItWasKnownForAWhile) {
  Start({.patience = absl::Milliseconds(200),
         .fresh_for = absl::ZeroDuration(),
         .known_for = absl::Hours(1)});
  for (int i = 0; i < 100 && Ask().connections < 4; ++i) {  // on a busy machine
  }
  third_.silent = true;
  EXPECT_EQ(Ask().connections, 4u);
}

TEST_F(ClientCountsTest, ANodeThatIsAwayIsNotAsked) {
  Start({.patience = absl::Hours(1), .fresh_for = absl::ZeroDuration()});
  third_.silent = true;
  up_.erase(NodeId(3));
  EXPECT_EQ(Ask().connections, 2u);
  EXPECT_EQ(third_.asked, 0);
}

TEST_F(ClientCountsTest, WhoWaitsIsAnsweredWhenItStops) {
  Start({.patience = absl::Hours(1), .fresh_for = absl::ZeroDuration()});
  third_.silent = true;
  absl::Notification done;
  counts_->AskClients(
      [&](const std::shared_ptr<const beanstalk::ClientTotals>&) { done.Notify(); });
  counts_->Stop();
  EXPECT_TRUE(done.HasBeenNotified());
  EXPECT_EQ(Ask().producers, Ask().workers) << "also later";
}

}  // namespace
}  // namespace holdfast
