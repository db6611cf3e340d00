// One field of a cron expression, and its parser.
//
// Thread-safety: values and functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_FIELD_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_FIELD_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace holdfast {

// In the order of an expression's fields.
enum class CronUnit : uint8_t { kSecond, kMinute, kHour, kDay, kMonth, kWeekday };

// A set of the numbers 0 to 63.
class CronSet {
 public:
  void Add(int value) { bits_ |= uint64_t{1} << value; }
  bool Has(int value) const { return (bits_ >> value & 1) != 0; }
  bool empty() const { return bits_ == 0; }
  int64_t CountBelow(int value) const;
  // The smallest member >= `value`, or `end` if there is none.
  int From(int value, int end) const;

  bool operator==(const CronSet&) const = default;

 private:
  uint64_t bits_ = 0;
};

// A field matches if any of its sets does. Sunday is 0.
struct CronField {
  CronSet values;
  CronSet last;           // day: n for "L-n"; weekday: d for "dL"
  CronSet workdays;       // day: n for "nW"
  CronSet last_workdays;  // day: n for "L-nW"
  CronSet nth;            // weekday: 7 * (n - 1) + d for "d#n"
  // Day and weekday: it starts with '*'. Minute and hour: it does, or is another spelling of a
  // field that does, such as "0-23" or "0/5". Always false for the second and the month.
  bool starred = false;

  bool operator==(const CronField&) const = default;
};

struct ParsedCronField {
  CronField field;
  // It has L, W, # or a range that wraps around.
  bool is_extended = false;
  // A weekday with L or # is one of the numbers 1 to 7, on which dialects disagree.
  bool has_disputed_number = false;
};

// `text` is in lower case. INVALID_ARGUMENT names the field, the item and the fault.
absl::StatusOr<ParsedCronField> ParseCronField(CronUnit unit, absl::string_view text);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_FIELD_H_
