// Against name servers of the test's own on loopback.

#include "server/cluster/peers/dns_resolver.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/synchronization/notification.h"
#include "base/check.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// Answers every question for an IPv4 address with 10.0.0.3, and says that there is no IPv6 address.
class NameServer {
 public:
  enum class Temper { kAnswers, kIsSilent };

  explicit NameServer(Temper temper) : fd_(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    CHECK_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    socklen_t size = sizeof(address);
    CHECK_EQ(getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    address_ = absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
    thread_ = std::thread([this, temper] { Serve(temper); });
  }
  ~NameServer() {
    shutdown(fd_, SHUT_RDWR);
    thread_.join();
    close(fd_);
  }
  const std::string& address() const { return address_; }

 private:
  void Serve(Temper temper) {
    std::array<char, 512> buffer;
    for (;;) {
      sockaddr_in from = {};
      socklen_t size = sizeof(from);
      const ssize_t bytes =
          recvfrom(fd_, buffer.data(), buffer.size(), 0, reinterpret_cast<sockaddr*>(&from), &size);
      if (bytes <= 0) return;
      if (temper == Temper::kIsSilent) continue;
      const std::string answer = AnswerTo(std::string(buffer.data(), static_cast<size_t>(bytes)));
      sendto(fd_, answer.data(), answer.size(), 0, reinterpret_cast<sockaddr*>(&from), size);
    }
  }

  // RFC 1035, 4.1. The question's name begins at byte 12 and ends with a zero byte; its type and
  // class follow.
  static std::string AnswerTo(const std::string& question) {
    const size_t end = question.find('\0', 12) + 5;
    const bool is_v4 = question[end - 3] == 1;
    std::string answer = question.substr(0, 2);
    answer += std::string("\x81\x80\0\1", 4) + std::string(1, '\0') + (is_v4 ? '\1' : '\0');
    answer += std::string(4, '\0') + question.substr(12, end - 12);
    // The name by reference, A, IN, a ttl of 1 s, 4 bytes.
    if (is_v4) answer += std::string("\xC0\x0C\0\1\0\1\0\0\0\1\0\4\x0A\0\0\3", 16);
    return answer;
  }

  const int fd_;
  std::string address_;
  std::thread thread_;
};

absl::StatusOr<std::vector<std::string>> Look(DnsResolver* resolver, const std::string& host) {
  absl::StatusOr<std::vector<std::string>> answer;
  absl::Notification done;
  resolver->Resolve(host, [&](absl::StatusOr<std::vector<std::string>> found) {
    answer = std::move(found);
    done.Notify();
  });
  done.WaitForNotification();
  return answer;
}

TEST(DnsResolver, ASilentNameServerDoesNotKeepTheNextOneFromAnswering) {
  const NameServer silent(NameServer::Temper::kIsSilent);
  const NameServer answers(NameServer::Temper::kAnswers);
  DnsResolver resolver({.servers = absl::StrCat(silent.address(), ",", answers.address()),
                        .patience = absl::Milliseconds(20)});
  const auto found = Look(&resolver, "node-3.example.");
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_THAT(*found, ElementsAre("10.0.0.3"));
}

TEST(DnsResolver, SaysWhyANameIsNotFound) {
  const NameServer silent(NameServer::Temper::kIsSilent);
  DnsResolver resolver(
      {.servers = silent.address(), .patience = absl::Milliseconds(5), .rounds = 1});
  const auto found = Look(&resolver, "node-3.example.");
  EXPECT_EQ(found.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(found.status().message()), HasSubstr("Timeout"));
}

TEST(DnsResolver, KnowsTheSystemsOwnNames) {
  DnsResolver resolver;
  const auto found = Look(&resolver, "localhost");
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_THAT(*found, testing::Contains("127.0.0.1"));
}

TEST(DnsResolver, ItsEndEndsWhatIsUnderWay) {
  const NameServer silent(NameServer::Temper::kIsSilent);
  absl::StatusOr<std::vector<std::string>> answer;
  {
    DnsResolver resolver({.servers = silent.address(), .patience = absl::Hours(1)});
    resolver.Resolve("node-3.example.", [&](absl::StatusOr<std::vector<std::string>> found) {
      answer = std::move(found);
    });
  }
  EXPECT_FALSE(answer.ok());
}

}  // namespace
}  // namespace holdfast
