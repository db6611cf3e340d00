// Keeps the TokenIndex in step with the cluster's catalog, and writes tokens there.
//
//   token/name/NAME          a StoredToken
//   token/certificate/NAME   empty; makes a certificate name unique
//   token/created            empty; written with the first token and never deleted
//   token-use/NAME           the last use, as Unix seconds in decimal
//
// One load runs at a time. A poll looks at any replica, which may lag, so it only triggers a
// linearizable read, and the copy never goes backwards. Until the first such read has succeeded,
// the rows of any replica will do.
//
// Thread-safety: loop-bound; callbacks run on the loop. Ownership: it outlives the engine's
// threads.

#ifndef HOLDFAST_SERVER_AUTH_TOKEN_STORE_H_
#define HOLDFAST_SERVER_AUTH_TOKEN_STORE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/executor.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/auth/v1/auth.pb.h"
#include "server/auth/token_expiry.h"
#include "server/auth/token_index.h"
#include "server/engine/engine.h"

namespace holdfast::auth {

class TokenStore {
 public:
  static constexpr size_t kTokensMax = 5000;

  struct Entry {
    uint64_t version = 0;
    v1::StoredToken stored;
    std::shared_ptr<Caller> caller;  // nullptr: this build cannot read the row
    MonotonicTime next_use_write;
    std::optional<MonotonicTime> presented;  // to this node, as of the last SurveyLives
    size_t permissions_hash = 0;
  };
  using Done = std::function<void(const absl::Status&)>;
  using Written = std::function<void(const ExecuteResult&)>;
  using Uses = std::map<std::string, int64_t>;

  TokenStore(Engine* engine, Executor* loop, TokenIndex* index)
      : engine_(engine), loop_(loop), index_(index) {}

  // Starts a load, and writes last-used times. Call it several times a second.
  void Poll();
  // Loads every change that was committed before this call.
  void Sync(Done done);
  // Later operations fail with UNAVAILABLE.
  void Stop() { is_stopped_ = true; }

  const std::map<std::string, Entry>& entries() const { return entries_; }
  bool has_had_tokens() const { return has_had_tokens_; }
  // The name of the token that expired first, if any. Those presented here since then come last.
  std::optional<std::string> FirstExpired() const;
  // Describes all tokens. Their idle times are as exact as these calls are frequent.
  std::vector<TokenLife> SurveyLives();

  // kRecordChanged: a name is taken, or another token became the first one.
  void Create(const v1::StoredToken& stored, Written done);
  // kRecordChanged: it was deleted meanwhile. REQUIRES: the name is in entries().
  void Delete(const std::string& name, Written done);
  // The last uses of up to 1000 tokens after this name.
  void ReadUses(const std::string& after,
                std::function<void(const absl::Status&, const Uses&)> done);

 private:
  void Ask(CatalogQuery query, std::function<void(CatalogResult)> done);
  void Write(std::vector<CatalogWrite> writes, Written done);
  void Load(Done done);
  void BeginLoad();
  void LoadPage(bool is_stale);
  void EndLoad(const absl::Status& status);
  void Install();
  void WriteUses();

  Engine* const engine_;
  Executor* const loop_;
  TokenIndex* const index_;
  std::map<std::string, Entry> entries_;
  std::optional<uint64_t> stamp_;  // of entries_; nullopt: load them again
  bool has_had_tokens_ = false;
  bool is_stopped_ = false;
  bool is_confirming_ = false;
  bool wants_sync_ = false;  // one of queued_ does
  bool has_synced_ = false;
  bool is_writing_uses_ = false;

  std::vector<Done> loading_;       // wait for the running load
  std::vector<Done> queued_;        // wait for the next one
  std::vector<CatalogEntry> rows_;  // of the running load
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_TOKEN_STORE_H_
