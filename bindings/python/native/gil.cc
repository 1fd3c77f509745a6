#include "gil.h"

#include <unistd.h>

namespace beachdb::python {
namespace {

bool InterpreterIsExiting() {
#if PY_VERSION_HEX >= 0x030D0000
  return Py_IsFinalizing() != 0;
#else
  return _Py_IsFinalizing() != 0;
#endif
}

}  // namespace

GilRelease::~GilRelease() {
  try {
    PyEval_RestoreThread(thread_);
  } catch (...) {
    // An exiting interpreter ends a daemon thread with pthread_exit, which unwinds the stack. That
    // would run destructors without the GIL and abort the process, so the thread stops here.
    for (;;) ::pause();
  }
}

bool CallCount::WaitUntilIdle() {
  while (!idle()) {
    if (InterpreterIsExiting()) return false;
    const int calls = calls_.load(std::memory_order_relaxed);
    ++waiters_;
    WithoutGil([&] { calls_.wait(calls); });
    --waiters_;
  }
  return true;
}

}  // namespace beachdb::python
