package main

import (
	"os"
	"sync/atomic"
	"syscall"
	"unsafe"
)

// machineFaults controls the disk and the wall clock of one node. It is shared memory, which the
// library preload/faults.c reads inside the node. The faults persist when the node restarts.
type machineFaults struct {
	clockOffsetSeconds atomic.Int64
	syncDelayMs        atomic.Int64
	tableSyncDelayMs   atomic.Int64 // applies only to the engine's table files
	delayedSyncs       atomic.Int64 // counted by the library
}

// createMachineFaults creates the file for the library, and returns its mapping.
func createMachineFaults(path string) *machineFaults {
	size := int(unsafe.Sizeof(machineFaults{}))
	must(os.WriteFile(path, make([]byte, size), 0o600))
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	must(err)
	defer file.Close()
	memory, err := syscall.Mmap(int(file.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	must(err)
	return (*machineFaults)(unsafe.Pointer(&memory[0]))
}

func (m *machineFaults) clear() {
	m.clockOffsetSeconds.Store(0)
	m.syncDelayMs.Store(0)
	m.tableSyncDelayMs.Store(0)
	m.delayedSyncs.Store(0)
}

// preloadCommand returns the start of a command line that runs a program with the library.
func preloadCommand(library, faultsFile string) []string {
	// GCC's AddressSanitizer otherwise refuses to start after another library.
	asan := "ASAN_OPTIONS=" + os.Getenv("ASAN_OPTIONS") + ":verify_asan_link_order=0"
	return []string{"env", "LD_PRELOAD=" + library, "FAULTS_FILE=" + faultsFile, asan}
}
