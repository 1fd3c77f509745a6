package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

// A namespace is the network namespace of one node. A veth pair connects it to the bridge in the
// namespace of this process, where the clients run.
type namespace struct {
	host   string
	holder int // the ID of an idle process that keeps the namespace alive
}

// run runs a command with the given input, and returns its output as part of any error.
func run(input string, command ...string) error {
	process := exec.Command(command[0], command[1:]...)
	process.Stdin = strings.NewReader(input)
	if output, err := process.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, strings.Join(strings.Fields(string(output)), " "))
	}
	return nil
}

// createBridge creates the bridge. It refuses to change a network that is already in use.
func createBridge() error {
	addresses, err := net.InterfaceAddrs()
	must(err)
	if os.Getpid() != 1 || len(addresses) > 0 {
		fail("this program needs namespaces of its own: start it with cluster_processes_test.sh")
	}
	return run("link add name bridge0 type bridge\naddress add 192.0.2.100/24 dev bridge0\nlink set bridge0 up\n",
		"ip", "-batch", "-")
}

// createNamespace creates the namespace of the node with this number, with an empty packet filter.
func createNamespace(number int) (namespace, error) {
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := holder.Start(); err != nil {
		return namespace{}, err
	}
	n := namespace{fmt.Sprintf("192.0.2.%d", number), holder.Process.Pid}
	outside := fmt.Sprintf("link add name veth%d type veth peer name eth0 netns %d\nlink set veth%[1]d master bridge0 up\n",
		number, n.holder)
	if err := run(outside, "ip", "-batch", "-"); err != nil {
		return n, err
	}
	inside := fmt.Sprintf("address add %s/24 dev eth0\nlink set eth0 up\nlink set lo up\n", n.host)
	if err := run(inside, n.enter("ip", "-batch", "-")...); err != nil {
		return n, err
	}
	// The rule shows whether the kernel supports everything that the faults need.
	return n, n.nft("add table ip faults\nadd chain ip faults input { type filter hook input priority 0; }\n" +
		"add rule ip faults input ip saddr 192.0.2.200 " + resetConnections + "\nflush chain ip faults input")
}

// enter returns a command line that runs the command in the namespace.
func (n namespace) enter(command ...string) []string {
	return append([]string{"nsenter", "--net", "--target", strconv.Itoa(n.holder)}, command...)
}

func (n namespace) nft(script string) error { return run(script+"\n", n.enter("nft", "-f", "-")...) }

// These are the actions for filter. A reset is not itself answered, so it still closes its connection.
const (
	dropPackets      = "drop"
	resetConnections = "tcp flags & rst == 0 reject with tcp reset"
)

// filter applies the action to all packets that arrive from the sender. Clients are not affected.
func (n namespace) filter(sender namespace, action string) {
	must(n.nft("add rule ip faults input ip saddr " + sender.host + " " + action))
}

func (n namespace) clearFilter() { must(n.nft("flush chain ip faults input")) }
