// Hash tables keep their peak size. This gives it back after a load.

#ifndef HOLDFAST_BASE_SHRINK_H_
#define HOLDFAST_BASE_SHRINK_H_

#include <cstddef>

namespace holdfast {

// Call it after erasing from one of Abseil's tables. It may invalidate iterators. The cost is
// amortized over the erased items.
template <class Table>
void ShrinkIfSparse(Table* table) {
  constexpr size_t kSmallCapacity = 256;
  constexpr size_t kSlotsPerItemMax = 32;
  if (table->capacity() < kSmallCapacity) return;
  if (table->size() < table->capacity() / kSlotsPerItemMax) table->rehash(0);
}

}  // namespace holdfast

#endif  // HOLDFAST_BASE_SHRINK_H_
