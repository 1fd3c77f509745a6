// Replaces operator new in this layer's test program with one that fails on request.
//
// The operator is defined in a separate file so that the compiler cannot inline it. Otherwise the
// compiler would warn that memory from new is passed to free.
//
// Thread safety: each thread schedules failures of its own allocations. Only one thread at a time
// may schedule a failure for the other threads.
#pragma once

namespace beachdb {

inline constexpr int kAllSucceed = -1;

// Returns a reference to the number of allocations that will still succeed on this thread before
// one fails. After that failure, all allocations succeed again.
int& AllocationsLeft();

// Lets the next `n` allocations of this thread succeed, and makes the one after them fail.
void FailAllocation(int n);
// Returns true if the allocation failure that FailAllocation scheduled has happened. If it has not
// happened yet, cancels it and returns false.
bool AllocationFailed();

// These two functions work like FailAllocation and AllocationFailed, but they count and fail the
// allocations of all threads other than the caller.
void FailAllocationElsewhere(int n);
bool AllocationFailedElsewhere();

}  // namespace beachdb
