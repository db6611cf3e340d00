// Where the names of other nodes lead, for whoever dials them.
//
//   Find("node-3:7400") ──▶ "10.0.0.3:7400" at once, if the name was ever found
//                       └─▶ else it is looked up, and `done` is told when that has ended
//
// A name keeps its last good addresses while it cannot be looked up, so a silent name server does
// not part nodes that know each other. It is looked up again when a connection to it breaks or does
// not come up, so a name whose address changes is followed.
//
// Bounds: one lookup of a name at a time, and at most one every Options::apart; an entry for each
// address that was ever dialed. Thread-safety: thread-safe.

#ifndef HOLDFAST_REPLICATION_TRANSPORT_ADDRESS_BOOK_H_
#define HOLDFAST_REPLICATION_TRANSPORT_ADDRESS_BOOK_H_

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "replication/transport/name_resolver.h"
#include "replication/transport/secure_dialer.h"

namespace holdfast {

class AddressBook {
 public:
  struct Options {
    absl::Duration apart = absl::Seconds(1);
    const SecureDialer* dialer = nullptr;  // outlives the book
  };
  // Where to dial, as HOST:PORT with a number for the host; or why the name cannot be resolved.
  using Done = absl::AnyInvocable<void(const absl::StatusOr<std::string>&) &&>;

  explicit AddressBook(std::unique_ptr<NameResolver> resolver)
      : AddressBook(std::move(resolver), Options()) {}
  AddressBook(std::unique_ptr<NameResolver> resolver, const Options& options);
  // Whoever waits for a name is told that it cannot be resolved, before this returns.
  ~AddressBook();
  AddressBook(const AddressBook&) = delete;
  AddressBook& operator=(const AddressBook&) = delete;

  // Where `address` (HOST:PORT) leads, if that is known; an address that has no name in it leads
  // where it says. Otherwise `done` is called once, not within this call.
  std::optional<std::string> Find(const std::string& address, Done done);

  // The same for a caller that asks again later. UNAVAILABLE: the name is not known yet, with the
  // reason if there is one.
  absl::StatusOr<std::string> FindNow(const std::string& address);

  // A connection to where `address` leads broke.
  void Broke(const std::string& address);
  // A connection to `target`, which Find gave for `address`, did not come up: the next Find gives
  // the name's next address, if it has several.
  void Failed(const std::string& address, const std::string& target);

  // How to connect to the addresses. nullptr: in plaintext.
  const SecureDialer* dialer() const { return options_.dialer; }

 private:
  struct Name {
    std::string host;
    std::string port;
    std::vector<std::string> targets;  // as last found; empty: never
    absl::Status problem;              // of the last lookup
    size_t next = 0;                   // of targets
    bool is_looked_up = false;         // right now
    MonotonicTime looked_up_at = MonotonicTime::InfinitePast();
    std::vector<Done> waiting;  // only while it is looked up
  };

  Name* NameOf(const std::string& address, const std::string& host)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // True if the caller has to call LookUp after unlocking.
  bool WantsLookUp(Name* name) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void LookUp(const std::string& address, const std::string& host);
  void Found(const std::string& address, absl::StatusOr<std::vector<std::string>> hosts);

  const Options options_;
  absl::Mutex mutex_;
  std::map<std::string, Name> names_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<NameResolver> resolver_;  // last: ends while the rest is still there
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_TRANSPORT_ADDRESS_BOOK_H_
