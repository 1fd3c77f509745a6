package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"
)

const exitCodeDiskFull = 4

// A node is one beachd with its own network namespace and its own tmpfs. Only the main goroutine
// may call its methods, except for address. Its name and host never change.
type node struct {
	namespace
	name     string
	disk     string
	command  []string
	process  *process // nil while the node is stopped
	diskFull bool
	limited  bool // whether the bandwidth of its links is limited
	machine  *machineFaults
}

type process struct {
	*exec.Cmd
	mayExit atomic.Bool
	exited  chan struct{}
}

// createNode creates the namespace and the disk of a node, but does not start it.
func createNode(number int, beachd, library, secretFile string) (*node, error) {
	network, err := createNamespace(number)
	if err != nil {
		return nil, err
	}
	n := &node{namespace: network, name: fmt.Sprintf("node%d", number)}
	n.disk = filepath.Join(workDir, n.name)
	must(os.Mkdir(n.disk, 0o700))
	mode := "join"
	if number == 1 {
		mode = "init"
	}
	faultsFile := n.disk + ".faults"
	n.machine = createMachineFaults(faultsFile)
	// The small buffer and log cause flushes, log truncations and snapshots within seconds.
	n.command = append(n.enter(preloadCommand(library, faultsFile)...),
		beachd, "--dir", filepath.Join(n.disk, "db"), "--bind", n.host, "--insecure",
		"--http-port", "8379", "--cluster", mode, "--cluster-peers", "192.0.2.1,192.0.2.2,192.0.2.3",
		"--peer-secret-file", secretFile, "--write-buffer", "1mb", "--raft-log-size", "256kb")
	return n, os.NewSyscallError("mount", syscall.Mount("tmpfs", n.disk, "tmpfs", 0, "size=128m"))
}

func (n *node) address() string { return n.host + ":6379" }

// start starts the node unless it is running. The test fails if the node later exits by itself.
func (n *node) start() {
	if n.process != nil {
		return
	}
	log, err := os.OpenFile(n.disk+".log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must(err)
	defer log.Close()
	p := &process{Cmd: exec.Command(n.command[0], n.command[1:]...), exited: make(chan struct{})}
	p.Stdout, p.Stderr = log, log
	must(p.Start())
	n.process = p
	go func() {
		err := p.Wait()
		if !p.mayExit.Load() {
			fail("%s exited by itself: %v", n.name, err)
		}
		close(p.exited)
	}()
}

// signal sends a signal to the node if it is running.
func (n *node) signal(signal syscall.Signal) {
	if n.process == nil {
		return
	}
	if err := n.process.Process.Signal(signal); !errors.Is(err, os.ErrProcessDone) {
		must(err)
	}
}

// stop ends the node with SIGKILL or SIGTERM. After SIGTERM, it checks the exit code, which also
// reports the findings of the sanitizers.
func (n *node) stop(signal syscall.Signal) {
	p := n.process
	if p == nil {
		return
	}
	p.mayExit.Store(true)
	n.signal(signal)
	n.signal(syscall.SIGCONT)
	select {
	case <-p.exited:
	case <-time.After(timeLimit):
		fail("%s is still running %v after the signal %q", n.name, timeLimit, signal)
	}
	n.process = nil
	code := p.ProcessState.ExitCode()
	if signal == syscall.SIGTERM && code != 0 && !(n.diskFull && code == exitCodeDiskFull) {
		fail("%s did not stop normally after SIGTERM: %v", n.name, p.ProcessState)
	}
}

// snapshotsInstalled counts the snapshots in the node's log, which covers all of its restarts.
func (n *node) snapshotsInstalled() int {
	log, err := os.ReadFile(n.disk + ".log")
	must(err)
	return bytes.Count(log, []byte("installed a snapshot"))
}

// fillDisk allocates all free space of the node's disk to one file. A further call also takes the
// space that the node has freed since.
func (n *node) fillDisk() {
	n.diskFull = true
	file, err := os.OpenFile(filepath.Join(n.disk, "filler"), os.O_WRONLY|os.O_CREATE, 0o600)
	must(err)
	defer file.Close()
	info, err := file.Stat()
	must(err)
	for size, step := info.Size(), int64(4<<20); step >= 4096; {
		switch err := syscall.Fallocate(int(file.Fd()), 0, size, step); err {
		case nil:
			size += step
		case syscall.EINTR:
			continue
		case syscall.ENOSPC:
			step /= 2
		default:
			fail("cannot fill the disk of %s: %v", n.name, err)
		}
	}
}

func (n *node) freeDisk() {
	if n.diskFull {
		must(os.Remove(filepath.Join(n.disk, "filler")))
		n.diskFull = false
	}
}
