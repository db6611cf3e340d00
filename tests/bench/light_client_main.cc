// light_client enqueue|cycle PORT CONNECTIONS IN_FLIGHT SECONDS [GROUPS]
//
// Makes unary gRPC calls on loopback with nghttp2, from one thread. It costs about as little as the
// clients of Redis and NATS in peers_load, so it measures the server rather than gRPC's library.
// Uses TLS if HOLDFAST_CA is set, and the token in HOLDFAST_TOKEN. Prints what `holdfast bench
// --format json` prints. With GROUPS, the jobs go to that many groups in turn. pacer.h describes
// LOAD_RATE. With LOAD_REQUEST_IDS=1, each call has a request id, as the libraries' calls do.
// A refused call ends the program with an error.

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <openssl/ssl.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <optional>
#include <random>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/monotonic_time.h"
#include "base/prng.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "tests/bench/pacer.h"

namespace holdfast {
namespace {

constexpr size_t kPrefixBytes = 5;
constexpr int32_t kWindowBytes = 16 << 20;
// What the C++ library asks for with its default timeout.
constexpr int kRequestIdSeconds = 60;

class Caller;

// What all connections share.
struct Load {
  bool cycles = false;
  int port = 0;
  uint64_t groups = 0;
  uint64_t next_group = 0;
  std::optional<Prng> request_ids;  // nullopt: calls have none
  SSL_CTX* tls = nullptr;
  std::string authorization;
  v1::EnqueueRequest enqueue;
  v1::ReserveRequest reserve;
  Pacer<Caller>* pacer = nullptr;
};

std::string_view TextOf(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

nghttp2_nv Field(std::string_view name, std::string_view value) {
  return {reinterpret_cast<uint8_t*>(const_cast<char*>(name.data())),
          reinterpret_cast<uint8_t*>(const_cast<char*>(value.data())), name.size(), value.size(),
          NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

// The id is 128 random bits in hexadecimal.
template <class Request>
void SetRequestId(Prng* random, Request* request) {
  std::string& id = *request->mutable_request_id();
  id.resize(32);
  uint64_t bits = 0;
  for (size_t i = 0; i < id.size(); ++i, bits >>= 4) {
    if (i % 16 == 0) bits = random->Next();
    id[i] = "0123456789abcdef"[bits % 16];
  }
  request->mutable_request_id_lifetime()->set_seconds(kRequestIdSeconds);
}

// Does one job after another. Any failure ends the program.
class Caller {
 public:
  Caller(Load* load, nghttp2_session* session) : load_(load), session_(session) {}

  void BeginJob(MonotonicTime start) {
    began_ = start;
    if (load_->groups > 0) {
      const uint64_t group = load_->next_group++ % load_->groups;
      load_->enqueue.mutable_jobs(0)->set_group("tenant-" + std::to_string(group));
    }
    Call("/holdfast.v1.Holdfast/Enqueue", &load_->enqueue, &Caller::OnEnqueued);
  }
  void OnData(std::string_view bytes) { response_.append(bytes); }
  void OnEnd() { (this->*next_)(); }

 private:
  template <class Request>
  void Call(std::string_view path, Request* request, void (Caller::*next)()) {
    if (load_->request_ids.has_value()) SetRequestId(&*load_->request_ids, request);
    next_ = next;
    response_.clear();
    request_.assign(kPrefixBytes, '\0');
    request->AppendToString(&request_);
    CHECK_LT(request_.size(), size_t{256});
    request_[kPrefixBytes - 1] = static_cast<char>(request_.size() - kPrefixBytes);
    const std::array fields = {Field(":method", "POST"),
                               Field(":scheme", load_->tls == nullptr ? "http" : "https"),
                               Field(":authority", "localhost"),
                               Field(":path", path),
                               Field("content-type", "application/grpc"),
                               Field("te", "trailers"),
                               Field("authorization", load_->authorization)};
    const nghttp2_data_provider body = {.source = {.ptr = &request_}, .read_callback = FillBody};
    const size_t count = fields.size() - (load_->authorization.empty() ? 1 : 0);
    CHECK_GT(nghttp2_submit_request(session_, nullptr, fields.data(), count, &body, this), 0);
  }

  static ssize_t FillBody(nghttp2_session*, int32_t, uint8_t* out, size_t room, uint32_t* flags,
                          nghttp2_data_source* source, void*) {
    auto* const rest = static_cast<std::string*>(source->ptr);
    const size_t size = rest->copy(reinterpret_cast<char*>(out), room);
    if (rest->erase(0, size).empty()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }

  template <class Response>
  Response Parsed() const {
    CHECK_GE(response_.size(), kPrefixBytes);
    Response response;
    CHECK(response.ParseFromArray(response_.data() + kPrefixBytes,
                                  static_cast<int>(response_.size() - kPrefixBytes)));
    return response;
  }

  template <class Response>
  void CheckResult() const {
    const auto response = Parsed<Response>();
    CHECK(response.results_size() == 1 && !response.results(0).has_error());
  }

  void OnEnqueued() {
    CheckResult<v1::EnqueueResponse>();
    if (!load_->cycles) return EndJob();
    Call("/holdfast.v1.Holdfast/Reserve", &load_->reserve, &Caller::OnReserved);
  }

  // Each caller has added a job, so there is one for each.
  void OnReserved() {
    const auto response = Parsed<v1::ReserveResponse>();
    CHECK_EQ(response.jobs_size(), 1);
    v1::DeleteRequest request;
    *request.add_leases() = response.jobs(0).lease();
    Call("/holdfast.v1.Holdfast/Delete", &request, &Caller::OnDeleted);
  }

  void OnDeleted() {
    CheckResult<v1::DeleteResponse>();
    EndJob();
  }

  void EndJob() { load_->pacer->EndJob(this, began_); }

  Load* const load_;
  nghttp2_session* const session_;
  MonotonicTime began_;
  std::string request_;
  std::string response_;
  void (Caller::*next_)() = nullptr;
};

Caller* CallerOf(nghttp2_session* session, int32_t stream) {
  return static_cast<Caller*>(nghttp2_session_get_stream_user_data(session, stream));
}

nghttp2_session* NewSession() {
  nghttp2_session_callbacks* callbacks = nullptr;
  CHECK_EQ(nghttp2_session_callbacks_new(&callbacks), 0);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks, [](nghttp2_session* session, uint8_t, int32_t stream, const uint8_t* data,
                    size_t size, void*) {
        CallerOf(session, stream)->OnData(TextOf(data, size));
        return 0;
      });
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame*, const uint8_t* name, size_t name_size,
                    const uint8_t* value, size_t value_size, uint8_t, void*) {
        if (TextOf(name, name_size) != "grpc-message") return 0;
        std::fprintf(stderr, "a call failed: %s\n", std::string(TextOf(value, value_size)).c_str());
        _exit(1);
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session* session, int32_t stream, uint32_t, void*) {
        CallerOf(session, stream)->OnEnd();
        return 0;
      });
  nghttp2_session* session = nullptr;
  CHECK_EQ(nghttp2_session_client_new(&session, callbacks, nullptr), 0);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, nullptr, 0);
  nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, kWindowBytes);
  return session;
}

// A blocking socket. It lives until the program ends.
class Connection {
 public:
  Connection(Load* load, int callers) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(load->port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    CHECK_EQ(connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    const int on = 1;
    setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (load->tls != nullptr) {
      tls_ = SSL_new(load->tls);
      SSL_set_fd(tls_, fd_);
      CHECK_EQ(SSL_connect(tls_), 1);
    }
    for (int i = 0; i < callers; ++i) callers_.emplace_back(load, session_);
  }

  int fd() const { return fd_; }

  void Start(Pacer<Caller>* pacer) {
    for (Caller& caller : callers_) pacer->Add(&caller);
    Send();
  }

  void OnReadable() {
    static std::array<uint8_t, 64 << 10> buffer;
    do {
      const ssize_t size = tls_ == nullptr ? read(fd_, buffer.data(), buffer.size())
                                           : SSL_read(tls_, buffer.data(), buffer.size());
      CHECK_GT(size, 0);
      CHECK_EQ(nghttp2_session_mem_recv(session_, buffer.data(), static_cast<size_t>(size)), size);
    } while (tls_ != nullptr && SSL_has_pending(tls_) == 1);
    Send();
  }

  void Send() {
    output_.clear();
    const uint8_t* bytes = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &bytes)) > 0;) {
      output_.append(TextOf(bytes, static_cast<size_t>(size)));
    }
    if (output_.empty()) return;
    const ssize_t sent = tls_ == nullptr
                             ? write(fd_, output_.data(), output_.size())
                             : SSL_write(tls_, output_.data(), static_cast<int>(output_.size()));
    CHECK_EQ(sent, std::ssize(output_));
  }

 private:
  const int fd_ = socket(AF_INET, SOCK_STREAM, 0);
  nghttp2_session* const session_ = NewSession();
  SSL* tls_ = nullptr;
  std::deque<Caller> callers_;
  std::string output_;
};

void ReadCredentials(Load* load) {
  if (const char* const token = std::getenv("HOLDFAST_TOKEN")) {
    load->authorization = std::string("Bearer ") + token;
  }
  const char* const authority = std::getenv("HOLDFAST_CA");
  if (authority == nullptr) return;
  load->tls = SSL_CTX_new(TLS_client_method());
  CHECK_EQ(SSL_CTX_load_verify_file(load->tls, authority), 1);
  SSL_CTX_set_verify(load->tls, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_read_ahead(load->tls, 1);
  constexpr std::array<unsigned char, 3> kProtocols = {2, 'h', '2'};
  CHECK_EQ(SSL_CTX_set_alpn_protos(load->tls, kProtocols.data(), kProtocols.size()), 0);
}

void Measure(char** arguments) {
  Load load;
  load.cycles = std::string_view(arguments[1]) == "cycle";
  load.port = std::atoi(arguments[2]);
  if (arguments[6] != nullptr) load.groups = std::strtoull(arguments[6], nullptr, 10);
  load.enqueue.set_queue("bench");
  load.enqueue.add_jobs()->set_body(std::string(100, 'x'));
  load.reserve.add_queues("bench");
  const char* const ids = std::getenv("LOAD_REQUEST_IDS");
  if (ids != nullptr && std::string_view(ids) == "1") {
    load.request_ids.emplace(std::random_device()());
  }
  ReadCredentials(&load);
  const int count = std::clamp(std::atoi(arguments[3]), 1, 1000);
  const int callers = std::clamp(std::atoi(arguments[4]) / count, 1, 1000);
  Pacer<Caller> pacer(std::clamp(std::atoi(arguments[5]), 1, 600));
  load.pacer = &pacer;
  const int epoll = epoll_create1(0);
  std::deque<Connection> connections;
  for (int i = 0; i < count; ++i) {
    Connection& connection = connections.emplace_back(&load, callers);
    epoll_event event = {.events = EPOLLIN, .data = {.ptr = &connection}};
    CHECK_EQ(epoll_ctl(epoll, EPOLL_CTL_ADD, connection.fd(), &event), 0);
  }
  pacer.Begin();
  for (Connection& connection : connections) connection.Start(&pacer);
  std::array<epoll_event, 64> events;
  while (!pacer.TimeIsUp()) {
    for (const epoll_event& event : pacer.Wait(epoll, events))
      static_cast<Connection*>(event.data.ptr)->OnReadable();
    if (!pacer.BeginDueJobs()) continue;
    for (Connection& connection : connections) connection.Send();
  }
  pacer.Print();
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  if (argc != 6 && argc != 7) {
    std::fputs("usage: light_client enqueue|cycle PORT CONNECTIONS IN_FLIGHT SECONDS [GROUPS]\n",
               stderr);
    return 2;
  }
  holdfast::Measure(argv);
  return 0;
}
