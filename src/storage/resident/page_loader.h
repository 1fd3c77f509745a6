// Reads the records of a new page from the engine.
#pragma once

#include "resident/page.h"
#include "resident/page_list.h"

namespace beachdb {

class Engine;

// Returns a page within `gap` that covers `position`, with the latest visible records. The page is
// right only if no batch is committed during the call, which the caller must check.
//
// The function never waits for the disk, and does a bounded amount of work. A page ends before a
// record that it cannot hold, at data that is not in memory, and at a long run of deleted keys. The
// result is null if that leaves the position uncovered.
PageRef LoadPage(Engine& engine, PageMemory& memory, const PageGap& gap,
                 const PagePosition& position);

}  // namespace beachdb
