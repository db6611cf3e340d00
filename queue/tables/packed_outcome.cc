#include "queue/tables/packed_outcome.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/string_hash.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/tables/request_share.h"

namespace holdfast {
namespace {

static_assert(std::is_trivially_copyable_v<Job> && sizeof(Job) % sizeof(uint64_t) == 0);
constexpr size_t kWordsOfJob = sizeof(Job) / sizeof(uint64_t);

using ItemWords = std::array<uint64_t, 3>;
using GrantWords = std::array<uint64_t, kWordsOfJob + 2>;  // then the numbers of its two names

uint64_t TakePackedNumber(ByteReader* in) {
  uint64_t number = 0;
  CHECK(in->Varint(&number));
  return number;
}

// A run is: its number of rows, a mask of the words that change, and their changes in zigzag form.
template <class Words>
void PackRun(const Words& step, uint64_t rows, std::string* out) {
  static_assert(std::tuple_size_v<Words> <= 64);
  uint64_t mask = 0;
  for (size_t i = 0; i < step.size(); ++i) mask |= static_cast<uint64_t>(step[i] != 0) << i;
  PutVarint(out, rows);
  PutVarint(out, mask);
  for (const uint64_t change : step) {
    if (change != 0) PutVarint(out, change << 1 ^ -(change >> 63));
  }
}

// `row(i)` gives the words of each row.
template <class Words, class Row>
void PackRows(size_t count, Row row, std::string* out) {
  PutVarint(out, count);
  Words last = {};
  Words run_step = {};
  uint64_t run = 0;
  for (size_t i = 0; i < count; ++i) {
    const Words words = row(i);
    Words step;
    for (size_t word = 0; word < step.size(); ++word) step[word] = words[word] - last[word];
    last = words;
    if (run > 0 && step != run_step) {
      PackRun(run_step, run, out);
      run = 0;
    }
    run_step = step;
    ++run;
  }
  if (run > 0) PackRun(run_step, run, out);
}

template <class Words, class Rows, class Fill>
void UnpackRows(ByteReader* in, Rows* rows, Fill fill) {
  rows->resize(TakePackedNumber(in));
  Words words = {};
  for (auto row = rows->begin(); row != rows->end();) {
    uint64_t run = TakePackedNumber(in);
    const uint64_t mask = TakePackedNumber(in);
    Words step = {};
    for (size_t word = 0; word < step.size(); ++word) {
      const uint64_t zigzag = (mask >> word & 1) == 0 ? 0 : TakePackedNumber(in);
      step[word] = zigzag >> 1 ^ -(zigzag & 1);
    }
    for (; run > 0; --run, ++row) {
      for (size_t word = 0; word < step.size(); ++word) words[word] += step[word];
      fill(words, &*row);
    }
  }
}

// The binding stops compiling when the struct gets another member.
ItemWords WordsOfItem(const ItemOutcome& item) {
  const auto& [code, state, deduplicated, job, due, replaced, state_known, is_outbox_entry,
               is_cancelled] = item;
  uint64_t flags = static_cast<uint64_t>(state) << 8 | static_cast<uint64_t>(code);
  for (const bool flag : {deduplicated, replaced, state_known, is_outbox_entry, is_cancelled}) {
    flags = flags << 1 | static_cast<uint64_t>(flag);
  }
  return {flags, job.value(), due.micros()};
}

void FillItemFromWords(const ItemWords& words, ItemOutcome* item) {
  uint64_t flags = words[0];
  for (bool* const flag : {&item->is_cancelled, &item->is_outbox_entry, &item->state_known,
                           &item->replaced, &item->deduplicated}) {
    *flag = (flags & 1) != 0;
    flags >>= 1;
  }
  item->code = static_cast<OutcomeCode>(flags & 0xff);
  item->state = static_cast<JobState>(flags >> 8);
  item->job = JobId(words[1]);
  item->due = LogTime::FromMicros(words[2]);
}

// The distinct names come first.
void PackGrants(const std::vector<Grant>& grants, std::string* out) {
  std::vector<std::string_view> names;
  absl::flat_hash_map<std::string_view, uint64_t, StringHash, StringEqual> numbers;
  const auto number_of = [&](std::string_view name) {
    const auto [place, is_new] = numbers.try_emplace(name, names.size());
    if (is_new) names.push_back(name);
    return place->second;
  };
  const auto row = [&](size_t i) {
    GrantWords words;
    std::memcpy(words.data(), &grants[i].job, sizeof(Job));
    words[kWordsOfJob] = number_of(grants[i].queue);
    words[kWordsOfJob + 1] = number_of(grants[i].batch);
    return words;
  };
  std::string rows;
  PackRows<GrantWords>(grants.size(), row, &rows);
  PutVarint(out, names.size());
  for (const std::string_view name : names) PutBytes(out, name);
  out->append(rows);
}

void UnpackGrants(ByteReader* in, std::vector<Grant>* grants) {
  std::vector<std::string_view> names(TakePackedNumber(in));
  for (std::string_view& name : names) CHECK(in->Bytes(&name));
  UnpackRows<GrantWords>(in, grants, [&names](const GrantWords& words, Grant* grant) {
    std::memcpy(static_cast<void*>(&grant->job), words.data(), sizeof(Job));
    grant->queue = names[words[kWordsOfJob]];
    grant->batch = names[words[kWordsOfJob + 1]];
  });
}

}  // namespace

PackedOutcome::PackedOutcome(const Outcome& outcome) : weight_(WeightOf(outcome)) {
  const auto item = [&outcome](size_t i) { return WordsOfItem(outcome.items[i]); };
  PackRows<ItemWords>(outcome.items.size(), item, &bytes_);
  PackGrants(outcome.grants, &bytes_);
  bytes_.shrink_to_fit();
}

void PackedOutcome::Unpack(Outcome* outcome) const {
  ByteReader in(bytes_);
  UnpackRows<ItemWords>(&in, &outcome->items, FillItemFromWords);
  UnpackGrants(&in, &outcome->grants);
}

}  // namespace holdfast
