#include "server/net/tls/certificate_probe.h"

#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "absl/time/time.h"
#include "base/check.h"
#include "base/monotonic_time.h"

namespace holdfast {
namespace {

constexpr absl::Duration kCertificateProbeTimeout = absl::Seconds(2);

bool AwaitHandshakeSocket(pollfd wanted, MonotonicTime deadline) {
  const auto left_ms = static_cast<int>(absl::ToInt64Milliseconds(deadline - MonotonicTime::Now()));
  return left_ms > 0 && poll(&wanted, 1, left_ms) == 1;
}

// Copies the bytes itself, because OpenSSL's writes to a socket can raise SIGPIPE.
CertificateList CertificatesOnSocket(int fd, const std::string& server_name,
                                     MonotonicTime deadline) {
  const OpenSslPtr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()));
  const OpenSslPtr<SSL> ssl(SSL_new(context.get()));
  CHECK(ssl != nullptr);
  SSL_set_bio(ssl.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_tlsext_host_name(ssl.get(), server_name.c_str());
  std::array<char, 16 << 10> bytes = {};
  while (SSL_get_error(ssl.get(), SSL_connect(ssl.get())) == SSL_ERROR_WANT_READ &&
         SSL_get_peer_cert_chain(ssl.get()) == nullptr) {
    const int size = BIO_read(SSL_get_wbio(ssl.get()), bytes.data(), bytes.size());
    if (size > 0 && send(fd, bytes.data(), static_cast<size_t>(size), MSG_NOSIGNAL) != size) break;
    if (!AwaitHandshakeSocket({fd, POLLIN, 0}, deadline)) break;
    const ssize_t received = recv(fd, bytes.data(), bytes.size(), 0);
    if (received <= 0) break;
    BIO_write(SSL_get_rbio(ssl.get()), bytes.data(), static_cast<int>(received));
  }
  ERR_clear_error();
  CertificateList certificates;
  const STACK_OF(X509)* const chain = SSL_get_peer_cert_chain(ssl.get());
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    X509_up_ref(sk_X509_value(chain, i));
    certificates.emplace_back(sk_X509_value(chain, i));
  }
  return certificates;
}

}  // namespace

CertificateList FetchServerCertificates(const std::string& address,
                                        const std::string& server_name) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) return {};
  std::string name = address.substr(0, colon);
  if (name.starts_with('[')) name = name.substr(1, name.size() - 2);
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* hosts = nullptr;
  if (getaddrinfo(name.c_str(), address.substr(colon + 1).c_str(), &hints, &hosts) != 0) return {};
  const MonotonicTime deadline = MonotonicTime::Now() + kCertificateProbeTimeout;
  ERR_clear_error();
  CertificateList certificates;
  for (const addrinfo* host = hosts; host != nullptr && certificates.empty();
       host = host->ai_next) {
    const int fd = socket(host->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) continue;
    if ((connect(fd, host->ai_addr, host->ai_addrlen) == 0 || errno == EINPROGRESS) &&
        AwaitHandshakeSocket({fd, POLLOUT, 0}, deadline)) {
      certificates = CertificatesOnSocket(fd, server_name.empty() ? name : server_name, deadline);
    }
    close(fd);
  }
  freeaddrinfo(hosts);
  return certificates;
}

}  // namespace holdfast
