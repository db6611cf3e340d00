#include "server/auth/token_store.h"

#include <deque>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/auth/calendar.h"
#include "server/engine/engine.h"

namespace holdfast::auth {
namespace {

constexpr char kTokenSection[] = "token/";
constexpr char kTokenRow[] = "token/name/";
constexpr char kTokenCertificateRow[] = "token/certificate/";
constexpr char kTokenCreatedRow[] = "token/created";
constexpr char kTokenUseRow[] = "token-use/";
constexpr absl::Duration kTokenUseInterval = absl::Minutes(1);

TokenStore::Entry TokenEntryOf(const CatalogEntry& row) {
  TokenStore::Entry entry;
  entry.version = row.version;
  if (!entry.stored.ParseFromString(row.value)) return entry;
  const v1::Token& token = entry.stored.token();
  absl::StatusOr<Permissions> permissions =
      Permissions::Parse({token.allow().begin(), token.allow().end()});
  if (!permissions.ok()) return entry;
  // A sum, because their order does not matter.
  for (const std::string& each : token.allow())
    entry.permissions_hash += std::hash<std::string>()(each);
  const v1::Limits& limits = token.limits();
  Caller::Profile profile = {.name = token.name(),
                             .permissions = *std::move(permissions),
                             .limits = {.connections = limits.connections(),
                                        .calls_per_second = limits.calls_per_second(),
                                        .bytes_per_second = limits.bytes_per_second(),
                                        .stored_jobs = limits.stored_jobs(),
                                        .stored_bytes = limits.stored_bytes(),
                                        .waiting_workers = limits.waiting_workers()}};
  if (token.has_expire_time()) {
    profile.expires = absl::FromUnixSeconds(token.expire_time().seconds()) +
                      absl::Nanoseconds(token.expire_time().nanos());
  }
  entry.caller = std::make_shared<Caller>(std::move(profile));
  return entry;
}

}  // namespace

void TokenStore::Ask(CatalogQuery query, std::function<void(CatalogResult)> done) {
  auto back = [loop = loop_, done = std::move(done)](CatalogResult result) {
    loop->Post([done, result = std::move(result)]() mutable { done(std::move(result)); });
  };
  if (!is_stopped_) return engine_->Ask(std::move(query), std::move(back));
  CatalogResult result;
  result.status = absl::UnavailableError("the node is stopping");
  back(std::move(result));
}

void TokenStore::Write(std::vector<CatalogWrite> writes, Written done) {
  if (is_stopped_) return done(FailedResult(absl::UnavailableError("the node is stopping")));
  engine_->Execute(
      {.request = {}, .body = PutCatalogCommand{std::move(writes)}},
      [loop = loop_, done = std::move(done)](ExecuteResult result) {
        loop->Post([done, result = std::move(result)] { done(result); });
      },
      kNoClient);
}

void TokenStore::Poll() {
  if (loading_.empty()) Load([](const absl::Status&) {});
  // Without tokens, there is no revocation to miss, and an idle cluster stays idle.
  if (entries_.empty() && index_->freshness().WasConfirmed())
    return index_->freshness().ConfirmAsOf(MonotonicTime::Now());
  if (!std::exchange(is_confirming_, true))
    Sync([this](const absl::Status&) { is_confirming_ = false; });
  if (!is_writing_uses_ && index_->freshness().IsCurrent()) WriteUses();
}

void TokenStore::Sync(Done done) {
  wants_sync_ = true;
  Load([this, done = std::move(done), asked = MonotonicTime::Now()](const absl::Status& status) {
    if (status.ok()) {
      has_synced_ = true;
      index_->freshness().ConfirmAsOf(asked);
    }
    done(status);
  });
}

void TokenStore::Load(Done done) {
  queued_.push_back(std::move(done));
  if (loading_.empty()) BeginLoad();
}

void TokenStore::BeginLoad() {
  loading_.swap(queued_);
  const bool is_stale = !std::exchange(wants_sync_, false);
  Ask({.prefix = kTokenSection, .limit = 0, .stale = is_stale},
      [this, is_stale](const CatalogResult& result) {
        if (!result.status.ok() || result.catalog_stamp == stamp_) return EndLoad(result.status);
        stamp_ = result.catalog_stamp;
        LoadPage(is_stale && !has_synced_);
      });
}

void TokenStore::LoadPage(bool is_stale) {
  Ask({.prefix = kTokenSection, .after = rows_.empty() ? "" : rows_.back().key, .stale = is_stale},
      [this, is_stale](CatalogResult result) {
        if (!result.status.ok() || result.catalog_stamp != stamp_) stamp_.reset();
        if (!result.status.ok()) return EndLoad(result.status);
        for (CatalogEntry& row : result.catalog) rows_.push_back(std::move(row));
        if (result.more) return LoadPage(is_stale);
        Install();
        EndLoad(absl::OkStatus());
      });
}

void TokenStore::EndLoad(const absl::Status& status) {
  rows_.clear();
  for (const Done& done : loading_) done(status);
  loading_.clear();
  if (!queued_.empty()) BeginLoad();
}

void TokenStore::Install() {
  std::map<std::string, Entry> gone = std::exchange(entries_, {});
  TokenIndex::Tables tables;
  has_had_tokens_ = !rows_.empty();
  for (const CatalogEntry& row : rows_) {
    if (!row.key.starts_with(kTokenRow)) continue;
    const std::string name = row.key.substr(sizeof(kTokenRow) - 1);
    Entry& entry = entries_[name];
    // An unchanged token keeps its Caller, and with it its connections and usage.
    if (const auto old = gone.find(name); old != gone.end() && old->second.version == row.version) {
      entry = std::move(old->second);
      gone.erase(old);
    } else {
      entry = TokenEntryOf(row);
    }
    if (entry.caller == nullptr) continue;
    tables.by_name[name] = entry.caller;
    const v1::Token& token = entry.stored.token();
    if (!token.sqs_access_key_id().empty()) {
      tables.by_sqs_key_id[token.sqs_access_key_id()] = entry.caller;
      tables.sqs_key_ids[token.sqs_key_fingerprint()].insert(token.sqs_access_key_id());
    } else if (token.certificate_name().empty()) {
      tables.by_digest[entry.stored.digest()] = entry.caller;
    } else {
      tables.by_certificate[token.certificate_name()] = entry.caller;
    }
  }
  index_->Replace(std::move(tables));
  for (const auto& [name, entry] : gone) {
    if (entry.caller != nullptr) entry.caller->Revoke();
  }
}

std::optional<std::string> TokenStore::FirstExpired() const {
  std::optional<std::string> first;
  const absl::Time now = CalendarNow();
  std::pair<bool, absl::Time> best = {true, now};
  for (const auto& [name, entry] : entries_) {
    if (entry.caller == nullptr || entry.caller->expires() >= now) continue;
    // Deleting a token that a client still presents would end its finding.
    const bool is_presented =
        entry.presented && MonotonicTime::Now() - *entry.presented < now - entry.caller->expires();
    const std::pair rank(is_presented, entry.caller->expires());
    if (rank >= best) continue;
    best = rank;
    first = name;
  }
  return first;
}

std::vector<TokenLife> TokenStore::SurveyLives() {
  const MonotonicTime now = MonotonicTime::Now();
  std::vector<TokenLife> lives;
  for (auto& [name, entry] : entries_) {
    if (entry.caller == nullptr) continue;
    if (entry.caller->TakePresented()) entry.presented = now;
    lives.push_back({.name = name,
                     .permissions_hash = entry.permissions_hash,
                     .created = absl::FromUnixSeconds(entry.stored.token().create_time().seconds()),
                     .expires = entry.caller->expires(),
                     .idle = entry.presented ? now - *entry.presented : absl::InfiniteDuration()});
  }
  return lives;
}

void TokenStore::Create(const v1::StoredToken& stored, Written done) {
  const std::string key = kTokenRow + stored.token().name();
  const std::string certificate_key = kTokenCertificateRow + stored.token().certificate_name();
  const std::string value = stored.SerializeAsString();
  std::vector<CatalogWrite> writes = {{.key = key, .value = value, .version = 0}};
  if (!stored.token().certificate_name().empty())
    writes.push_back({.key = certificate_key, .value = "", .version = 0});
  if (!has_had_tokens_) writes.push_back({.key = kTokenCreatedRow, .value = "", .version = 0});
  Write(std::move(writes), std::move(done));
}

void TokenStore::Delete(const std::string& name, Written done) {
  const Entry& entry = entries_.at(name);
  const std::string key = kTokenRow + name;
  const std::string use_key = kTokenUseRow + name;
  const std::string certificate_key =
      kTokenCertificateRow + entry.stored.token().certificate_name();
  Write({{.key = key, .version = entry.version}, {.key = use_key}, {.key = certificate_key}},
        std::move(done));
}

void TokenStore::WriteUses() {
  const MonotonicTime now = MonotonicTime::Now();
  const std::string seconds = absl::StrCat(absl::ToUnixSeconds(CalendarNow()));
  std::deque<std::string> keys;
  std::vector<CatalogWrite> writes;
  for (auto& [name, entry] : entries_) {
    if (entry.caller == nullptr || now < entry.next_use_write || !entry.caller->TakeUse()) continue;
    entry.next_use_write = now + kTokenUseInterval;
    writes.push_back({.key = keys.emplace_back(kTokenUseRow + name), .value = seconds});
    if (writes.size() == kCatalogWritesMax) break;
  }
  if (writes.empty()) return;
  is_writing_uses_ = true;
  Write(std::move(writes), [this](const ExecuteResult&) { is_writing_uses_ = false; });
}

void TokenStore::ReadUses(const std::string& after,
                          std::function<void(const absl::Status&, const Uses&)> done) {
  Ask({.prefix = kTokenUseRow, .after = kTokenUseRow + after, .stale = true},
      [done = std::move(done)](const CatalogResult& result) {
        Uses uses;
        for (const CatalogEntry& row : result.catalog) {
          int64_t seconds = 0;
          if (absl::SimpleAtoi(row.value, &seconds))
            uses[row.key.substr(sizeof(kTokenUseRow) - 1)] = seconds;
        }
        done(result.status, uses);
      });
}

}  // namespace holdfast::auth
