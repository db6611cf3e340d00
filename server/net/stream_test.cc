#include "server/net/stream.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(30);

// What happened to a stream, as the test's thread sees it.
class Recorder final : public Stream::Handler {
 public:
  // How many bytes to take of those offered; all by default. Set before the stream starts.
  std::function<size_t(std::string_view)> take = [](std::string_view bytes) {
    return bytes.size();
  };

  size_t OnInput(std::string_view bytes) override {
    const size_t taken = take(bytes);
    absl::MutexLock lock(&mutex_);
    ++offers_;
    input_.append(bytes.substr(0, taken));
    return taken;
  }
  void OnPeerDone() override { Set(&peer_done_); }
  void OnInputEnd() override { Set(&input_end_); }
  void OnHalfClosed() override { Set(&half_closed_); }
  void OnClosed() override { Set(&closed_); }

  bool Await(const bool Recorder::*flag) {
    absl::MutexLock lock(&mutex_);
    const auto set = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return this->*flag; };
    return mutex_.AwaitWithTimeout(absl::Condition(&set), kPatience);
  }
  bool AwaitInput(size_t bytes) {
    absl::MutexLock lock(&mutex_);
    const auto come = [&]()
                          ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return input_.size() >= bytes; };
    return mutex_.AwaitWithTimeout(absl::Condition(&come), kPatience);
  }
  bool AwaitOffers(int offers) {
    absl::MutexLock lock(&mutex_);
    const auto come = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return offers_ >= offers; };
    return mutex_.AwaitWithTimeout(absl::Condition(&come), kPatience);
  }
  std::string input() {
    absl::MutexLock lock(&mutex_);
    return input_;
  }

  bool peer_done_ = false;
  bool input_end_ = false;
  bool half_closed_ = false;
  bool closed_ = false;

 private:
  void Set(bool* flag) {
    absl::MutexLock lock(&mutex_);
    CHECK(!*flag);
    *flag = true;
  }
  absl::Mutex mutex_;
  int offers_ ABSL_GUARDED_BY(mutex_) = 0;
  std::string input_ ABSL_GUARDED_BY(mutex_);
};

void SetTimeouts(int fd) {
  const timeval limit = {.tv_sec = 30, .tv_usec = 0};
  CHECK_EQ(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)), 0);
  CHECK_EQ(setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)), 0);
}

// A stream whose peer is the test's own blocking socket.
class StreamTest : public ::testing::Test {
 protected:
  StreamTest() {
    int fds[2];
    CHECK_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    peer_ = fds[0];
    own_ = fds[1];
    SetTimeouts(peer_);
    On([&] {
      CHECK_EQ(fcntl(fds[1], F_SETFL, O_NONBLOCK), 0);
      stream_ = std::make_unique<Stream>(&loop_, fds[1], &recorder_);
    });
  }
  ~StreamTest() override {
    On([&] { stream_.reset(); });
    ClosePeer();
  }

  void Start() {
    On([&] { stream_->Start(); });
  }
  // Starts on a port with TLS, and writes at once.
  void StartWith(TlsAcceptor* tls) {
    Start();  // only a started stream can be destroyed
    On([&] {
      stream_ = std::make_unique<Stream>(&loop_, dup(own_), &recorder_, tls);
      stream_->Start();
      stream_->Write("greeting");
    });
  }
  template <class F>
  void On(F task) {
    absl::Notification done;
    loop_.Post([&] {
      task();
      done.Notify();
    });
    CHECK(done.WaitForNotificationWithTimeout(kPatience));
  }
  void Send(const std::string& bytes) {
    CHECK_EQ(send(peer_, bytes.data(), bytes.size(), MSG_NOSIGNAL),
             static_cast<ssize_t>(bytes.size()));
  }
  // All of `size` bytes, or what came before the end.
  std::string Receive(size_t size) {
    std::string all;
    while (all.size() < size) {
      char buffer[65536];
      const ssize_t count = recv(peer_, buffer, std::min(sizeof(buffer), size - all.size()), 0);
      if (count <= 0) break;
      all.append(buffer, static_cast<size_t>(count));
    }
    return all;
  }
  void ClosePeer() {
    if (peer_ >= 0) close(peer_);
    peer_ = -1;
  }

  Recorder recorder_;
  EventLoop loop_{"test"};
  std::unique_ptr<Stream> stream_;
  int own_ = -1;
  int peer_ = -1;
};

TEST_F(StreamTest, BytesGoBothWays) {
  Start();
  Send("hello");
  ASSERT_TRUE(recorder_.AwaitInput(5));
  EXPECT_EQ(recorder_.input(), "hello");
  On([&] {
    stream_->Write("good");
    stream_->Write("bye");
    EXPECT_EQ(stream_->unsent(), 7u);
  });
  EXPECT_EQ(Receive(7), "goodbye");
}

TEST_F(StreamTest, WhatIsNotTakenIsOfferedAgainWhenResumed) {
  bool open = false;
  recorder_.take = [&](std::string_view bytes) { return open ? bytes.size() : 2; };
  Start();
  Send("abcdef");
  ASSERT_TRUE(recorder_.AwaitOffers(1));
  Send("gh");
  On([&] { open = true; });
  EXPECT_EQ(recorder_.input(), "ab");
  On([&] { stream_->Resume(); });
  ASSERT_TRUE(recorder_.AwaitInput(8));
  EXPECT_EQ(recorder_.input(), "abcdefgh");
}

TEST_F(StreamTest, APeerThatIsNotServedIsHeldUp) {
  recorder_.take = [](std::string_view) { return size_t{0}; };
  Start();
  const std::string much(1 << 20, 'x');
  size_t sent = 0;
  for (;;) {
    const ssize_t count = send(peer_, much.data(), much.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (count < 0) break;
    sent += static_cast<size_t>(count);
    ASSERT_LT(sent, size_t{64} << 20);
  }
  EXPECT_EQ(errno, EAGAIN);
}

TEST_F(StreamTest, MuchOutputGoesAsThePeerReads) {
  Start();
  const std::string much(8 << 20, 'x');
  On([&] { stream_->Write(much); });
  EXPECT_EQ(Receive(much.size()).size(), much.size());
  size_t unsent = 1;
  On([&] { unsent = stream_->unsent(); });
  EXPECT_EQ(unsent, 0u);
}

TEST_F(StreamTest, SharedOutputKeepsItsPlaceAndIsReleasedOnceSent) {
  Start();
  std::string text;
  for (int i = 0; text.size() < (3 << 20); ++i) text += std::to_string(i);
  const auto owner = std::make_shared<const std::string>(text);
  On([&] { stream_->Write(text); });
  // The socket has taken only some of that.
  On([&] {
    stream_->WriteShared(owner, std::string_view(*owner).substr(1));
    stream_->Write("between");
    stream_->WriteShared(owner, *owner);
    stream_->Write("end");
  });
  const std::string expected = text + text.substr(1) + "between" + text + "end";
  EXPECT_TRUE(Receive(expected.size()) == expected);
  On([&] {
    EXPECT_EQ(stream_->unsent(), 0u);
    EXPECT_EQ(owner.use_count(), 1);
  });
}

TEST_F(StreamTest, InputThatOutputHeldUpIsOfferedOnceItIsSent) {
  // Takes a byte only when nothing is unsent, and answers each with a megabyte.
  recorder_.take = [&](std::string_view) -> size_t {
    if (stream_->unsent() > 0) return 0;
    stream_->Write(std::string(1 << 20, 'y'));
    return 1;
  };
  Start();
  Send("abc");
  EXPECT_EQ(Receive(3 << 20).size(), size_t{3} << 20);
  EXPECT_TRUE(recorder_.AwaitInput(3));
}

TEST_F(StreamTest, AHalfClosedPeerIsStillAnswered) {
  Start();
  Send("last");
  CHECK_EQ(shutdown(peer_, SHUT_WR), 0);
  ASSERT_TRUE(recorder_.Await(&Recorder::input_end_));
  EXPECT_EQ(recorder_.input(), "last");
  On([&] {
    stream_->Write("words");
    stream_->Finish();
  });
  EXPECT_EQ(Receive(100), "words");
  EXPECT_TRUE(recorder_.Await(&Recorder::closed_));
}

TEST_F(StreamTest, ThePeersEndIsToldThoughInputIsNotTaken) {
  recorder_.take = [](std::string_view) { return size_t{0}; };
  Start();
  Send("waiting");
  CHECK_EQ(shutdown(peer_, SHUT_WR), 0);
  EXPECT_TRUE(recorder_.Await(&Recorder::peer_done_));
  bool ended = true;
  On([&] { ended = recorder_.input_end_; });
  EXPECT_FALSE(ended);
}

TEST_F(StreamTest, AVanishedPeerClosesTheStream) {
  Start();
  const std::string much(8 << 20, 'x');
  On([&] { stream_->Write(much); });
  ClosePeer();
  EXPECT_TRUE(recorder_.Await(&Recorder::closed_));
}

TEST_F(StreamTest, NothingIsTakenAfterFinish) {
  recorder_.take = [&](std::string_view bytes) {
    stream_->Finish();
    return bytes.size();
  };
  Start();
  Send("quit");
  EXPECT_EQ(Receive(1), "");
  EXPECT_TRUE(recorder_.Await(&Recorder::closed_));
  EXPECT_EQ(recorder_.input(), "quit");
}

TEST_F(StreamTest, InputAfterFinishIsDiscardedUntilThePeerCloses) {
  Start();
  On([&] {
    stream_->Write("answer");
    stream_->Finish();
  });
  ASSERT_TRUE(recorder_.Await(&Recorder::half_closed_));
  Send(std::string(1 << 20, 'x'));  // more than the socket holds
  EXPECT_EQ(Receive(100), "answer");
  ClosePeer();
  EXPECT_TRUE(recorder_.Await(&Recorder::closed_));
  EXPECT_EQ(recorder_.input(), "");
}

TEST_F(StreamTest, FinishDoesNotWaitForAPeerThatStaysOpen) {
  Start();
  On([&] {
    stream_->Write("answer");
    stream_->Finish();
  });
  EXPECT_EQ(Receive(100), "answer");
  EXPECT_TRUE(recorder_.Await(&Recorder::closed_));
}

TEST_F(StreamTest, InputAfterFinishIsBounded) {
  Start();
  On([&] {
    stream_->Write("answer");
    stream_->Finish();
  });
  const std::string much(1 << 20, 'x');
  for (size_t sent = 0; send(peer_, much.data(), much.size(), MSG_NOSIGNAL) > 0;) {
    sent += much.size();
    ASSERT_LT(sent, 2 * Linger::kBytesMax);
  }
  EXPECT_TRUE(recorder_.Await(&Recorder::closed_));
}

TEST_F(StreamTest, CloseEndsALingeringSocket) {
  Start();
  On([&] {
    stream_->Write("answer");
    stream_->Finish();
  });
  ASSERT_TRUE(recorder_.Await(&Recorder::half_closed_));
  On([&] {
    stream_->Close();
    EXPECT_TRUE(recorder_.closed_);
    stream_->Close();
  });
}

TEST_F(StreamTest, RequestOvertakesManyHangUps) {
  constexpr size_t kGone = 4 * EventLoop::kHangUpsPerTurn;
  std::vector<Recorder> recorders(kGone);
  std::vector<std::unique_ptr<Stream>> gone;
  recorder_.take = [&](std::string_view bytes) {
    EXPECT_FALSE(recorders.back().peer_done_);
    gone.back()->Close();  // while its event waits
    return bytes.size();
  };
  On([&] {
    for (Recorder& recorder : recorders) {
      int fds[2];
      CHECK_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
      close(fds[0]);
      gone.emplace_back(std::make_unique<Stream>(&loop_, fds[1], &recorder))->Start();
    }
    Send("x");
    stream_->Start();
  });
  for (size_t i = 0; i + 1 < kGone; ++i) EXPECT_TRUE(recorders[i].Await(&Recorder::input_end_));
  On([&] { gone.clear(); });
  EXPECT_FALSE(recorders.back().peer_done_);
}

// tests/api/tls has the tests with real handshakes.
class ImpatientTls final : public TlsAcceptor {
 public:
  const Policy& policy() const override { return rules; }
  std::unique_ptr<TlsSession> NewSession() override { return nullptr; }
  void OnPlaintext() override {}
  void OnRefused(const std::string&, std::string_view why) override { refusal = why; }

  Policy rules = {.plaintext_refusal = "", .handshake_timeout_micros = 0};
  std::string refusal;
};

TEST_F(StreamTest, SilentPeerOfTlsPortTimesOutAndGetsNoPlaintext) {
  ImpatientTls tls;
  StartWith(&tls);
  ASSERT_TRUE(recorder_.Await(&Recorder::closed_));
  EXPECT_EQ(tls.refusal, "the handshake timed out");
  EXPECT_EQ(Receive(1), "");
}

TEST_F(StreamTest, PortThatAcceptsPlaintextWaitsForTheFirstByte) {
  ImpatientTls tls;
  tls.rules.accepts_plaintext = true;
  StartWith(&tls);
  Send("x");
  EXPECT_EQ(Receive(8), "greeting");
  On([&] { EXPECT_FALSE(stream_->may_be_node()); });
}

}  // namespace
}  // namespace holdfast
