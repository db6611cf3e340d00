// This node's copy of the cluster's tokens, for looking up credentials. The TokenStore fills it.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_TOKEN_INDEX_H_
#define HOLDFAST_SERVER_AUTH_TOKEN_INDEX_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/auth/caller.h"
#include "server/auth/freshness.h"

namespace holdfast::auth {

class TokenIndex {
 public:
  using Callers = std::unordered_map<std::string, std::shared_ptr<Caller>>;
  struct Tables {
    Callers by_name;
    Callers by_digest;
    Callers by_certificate;
    Callers by_sqs_key_id = {};
    // The access key ids, by the fingerprint of their key file.
    std::map<std::string, std::set<std::string>> sqs_key_ids = {};
  };

  std::shared_ptr<const Tables> tables() const {
    absl::MutexLock lock(&mutex_);
    return tables_;
  }
  void Replace(Tables tables) {
    auto next = std::make_shared<const Tables>(std::move(tables));
    absl::MutexLock lock(&mutex_);
    tables_.swap(next);
  }

  Freshness& freshness() { return freshness_; }
  const Freshness& freshness() const { return freshness_; }

 private:
  Freshness freshness_;
  mutable absl::Mutex mutex_;
  std::shared_ptr<const Tables> tables_ ABSL_GUARDED_BY(mutex_) = std::make_shared<Tables>();
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_TOKEN_INDEX_H_
