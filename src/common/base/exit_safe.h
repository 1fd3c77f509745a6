// Holds static and thread-local objects that stay safe to use while the process exits.
//
// exit(3) destroys the calling thread's thread-local objects, and then all static objects. The
// background threads of an open database keep running meanwhile, and an exit handler or the
// destructor of a static object may still call the database.
#pragma once

#include <new>
#include <utility>

namespace beachdb {

// Wraps a static object whose destructor never runs.
//
//   static NeverDestroyed<RealClock> clock;
//   return *clock;
template <typename T>
class NeverDestroyed {
 public:
  template <typename... Arguments>
  explicit NeverDestroyed(Arguments&&... arguments)
      : object_(new (static_cast<void*>(storage_)) T(std::forward<Arguments>(arguments)...)) {}
  NeverDestroyed(const NeverDestroyed&) = delete;
  NeverDestroyed& operator=(const NeverDestroyed&) = delete;

  T& operator*() const { return *object_; }

 private:
  alignas(T) char storage_[sizeof(T)];
  T* const object_;
};

// Returns the calling thread's instance of T, which is created on first use. Returns nullptr after
// the end of the thread has destroyed that instance. Each user needs a type of its own.
template <typename T>
T* InstanceOfThread() {
  static constinit thread_local bool destroyed = false;
  struct Holder {
    ~Holder() { destroyed = true; }
    T instance;
  };
  if (destroyed) [[unlikely]]
    return nullptr;
  thread_local Holder holder;
  return &holder.instance;
}

}  // namespace beachdb
