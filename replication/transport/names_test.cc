// Nodes that know each other by name, over real gRPC on loopback, with a name server in the test's
// hands.

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "replication/transport/address_book.h"
#include "replication/transport/greeting.h"
#include "replication/transport/testing/held_resolver.h"
#include "replication/transport/testing/raw_peer.h"
#include "replication/transport/testing/test_node.h"

namespace holdfast {
namespace {

using testing::HasSubstr;
using Hosts = std::vector<std::string>;
using Told = TestNode::Told;

constexpr int64_t kGreetingMicros = 300'000;
// Where nobody listens.
constexpr char kElsewhere[] = "127.0.0.2";

class NamesTest : public ::testing::Test {
 protected:
  NamesTest() {
    auto resolver = std::make_unique<HeldResolver>();
    resolver_ = resolver.get();
    book_ = std::make_unique<AddressBook>(std::move(resolver),
                                          AddressBook::Options{.apart = absl::ZeroDuration()});
    TransportOptions options = TestOptions(1);
    options.names = book_.get();
    options.greeting_timeout_micros = kGreetingMicros;
    options.backoff_min_micros = options.backoff_max_micros = 1000;
    a_ = std::make_unique<TestNode>(options);
    b_ = std::make_unique<TestNode>(TestOptions(2));
    b_->transport()->SetPeers({{a_->id(), a_->place()}});
    const std::string port = b_->address().substr(b_->address().rfind(':'));
    a_->transport()->SetPeers({{b_->id(), {"b.example" + port, b_->replica()}}});
  }

  // What node a was told of vain dials, up to those that have ended before the call.
  std::vector<std::string> Faults() {
    absl::Notification told_so_far;
    a_->loop(0)->Post([&] { told_so_far.Notify(); });
    told_so_far.WaitForNotification();
    std::vector<std::string> faults;
    a_->With([&](const Told& told) {
      for (const PeerChange& change : told.changes) {
        if (change.kind == PeerChange::Kind::kUnreached) faults.push_back(change.why);
      }
    });
    return faults;
  }

  HeldResolver* resolver_ = nullptr;
  std::unique_ptr<AddressBook> book_;
  std::unique_ptr<TestNode> a_;
  std::unique_ptr<TestNode> b_;
};

TEST_F(NamesTest, ANameMayTakeLongerThanAGreetingMay) {
  // The loop's timers run in order: one of the greeting would have run before this one.
  absl::Notification later;
  a_->loop(0)->Post([&] {
    a_->loop(0)->RunAt(a_->loop(0)->MonotonicMicros() + 2 * kGreetingMicros,
                       [&] { later.Notify(); });
  });
  later.WaitForNotification();
  EXPECT_TRUE(Faults().empty());
  resolver_->Answer(Hosts{"127.0.0.1"});
  EXPECT_TRUE(a_->AwaitUp(b_->id()));
}

TEST_F(NamesTest, EachKindOfFaultIsToldOnce) {
  resolver_->Answer(absl::UnavailableError("Timeout while contacting DNS servers"));
  resolver_->Answer(absl::UnavailableError("Timeout while contacting DNS servers"));
  // Each further lookup follows a dial that came to nothing.
  for (int i = 0; i < 6; ++i) resolver_->Answer(Hosts{kElsewhere});
  const std::vector<std::string> faults = Faults();
  ASSERT_EQ(faults.size(), 2u) << testing::PrintToString(faults);
  EXPECT_THAT(faults[0], HasSubstr("b.example cannot be resolved: Timeout"));
  EXPECT_THAT(faults[1], HasSubstr(absl::StrCat(kElsewhere, ":")));
  EXPECT_THAT(faults[1], HasSubstr("Connection refused"));
  const std::vector<PeerStatus> status = a_->transport()->Status();
  ASSERT_EQ(status.size(), 1u);
  EXPECT_THAT(status[0].problem, HasSubstr("Connection refused"));
}

TEST_F(NamesTest, ANodeIsFollowedToItsNewAddress) {
  resolver_->Answer(Hosts{kElsewhere});
  resolver_->Answer(Hosts{"127.0.0.1"});
  EXPECT_TRUE(a_->AwaitUp(b_->id()));
}

TEST_F(NamesTest, ABrokenConnectionIsMendedWithoutNameServers) {
  resolver_->Answer(Hosts{"127.0.0.1"});
  ASSERT_TRUE(a_->AwaitUp(b_->id()));
  // Nothing is answered from here on.
  b_->transport()->SetPeers({});
  ASSERT_TRUE(a_->AwaitChange(b_->id(), PeerChange::Kind::kDown));
  b_->transport()->SetPeers({{a_->id(), a_->place()}});
  EXPECT_TRUE(a_->AwaitUp(b_->id(), 2));
}

// A link that was still dialing when its peer came back used to wait for its whole backoff.
TEST(DialBack, APeerThatStartsDuringADialSkipsOneBackoff) {
  auto owned = std::make_unique<HeldResolver>();
  HeldResolver* const resolver = owned.get();
  AddressBook book(std::move(owned), AddressBook::Options());
  TransportOptions options = TestOptions(1);
  options.names = &book;
  options.backoff_min_micros = options.backoff_max_micros = 3600'000'000;
  TestNode node(options);
  PeerIdentity other = TestOptions(2).self;
  other.address = "b.example:7400";
  node.transport()->SetPeers({{other.node, {other.address, other.replica}}});

  RawPeer stream(node.address(), StreamKind::kControl);
  peer::v1::PeerFrame hello;
  *hello.mutable_hello() = MakeHello(other, node.id(), 1);
  std::string welcome;
  ASSERT_TRUE(stream.WriteFrame(hello));
  ASSERT_TRUE(stream.Read(&welcome));

  // Fails the dials, and waits for the timers that are due by then.
  const auto fail_dials = [&] {
    resolver->Answer(absl::UnavailableError("no such name"));
    absl::Notification later;
    ThreadExecutor* const loop = node.loop(0);
    loop->Post([&later, loop] { loop->RunAt(loop->MonotonicMicros(), [&] { later.Notify(); }); });
    later.WaitForNotification();
  };
  fail_dials();
  ASSERT_EQ(resolver->pending(), 1u) << "it dials again at once";
  fail_dials();
  EXPECT_EQ(resolver->pending(), 0u) << "the next failure has its backoff";
}

}  // namespace
}  // namespace holdfast
