package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

type cluster []*node

// A status holds the fields of BEACH.CLUSTER STATUS JSON that the test uses.
type status struct {
	Role    string
	Term    int
	Members []struct{ Voter, Live bool }
}

// status asks the node for its view of the cluster.
func (n *node) status() (s status, err error) {
	text, err := callOnce(n.address(), 10*time.Second, "BEACH.CLUSTER", "STATUS", "JSON")
	if err == nil {
		must(json.Unmarshal([]byte(text), &s))
	}
	return s, err
}

// createCluster returns three stopped nodes, or an error if the system does not allow their
// namespaces or mounts.
func createCluster(beachd, library string) (cluster, error) {
	if err := createBridge(); err != nil {
		return nil, err
	}
	secretFile := filepath.Join(workDir, "peer-secret")
	must(os.WriteFile(secretFile, []byte("the secret of the test cluster\n"), 0o600))
	var c cluster
	for number := 1; number <= 3; number++ {
		n, err := createNode(number, beachd, library, secretFile)
		if err != nil {
			return nil, err
		}
		c = append(c, n)
	}
	return c, nil
}

// endFaults ends all faults except for limits of the bandwidth.
func (c cluster) endFaults() {
	for _, n := range c {
		n.clearFilter()
		n.freeDisk()
		n.machine.clear()
		n.signal(syscall.SIGCONT)
		n.start()
	}
}

// heal ends all faults, and waits until every node commits a write.
func (c cluster) heal() {
	c.clearBandwidthLimits()
	c.endFaults()
	for _, n := range c {
		await(n.name+" accepts a write", func() error {
			_, err := callOnce(n.address(), 10*time.Second, "SET", "probe", n.name)
			return err
		})
	}
}

// awaitLeader waits for a leader that has three live voters, and returns it and its term.
func (c cluster) awaitLeader() (leader *node, term int) {
	await("a leader has three live voters", func() error {
		for _, n := range c {
			s, err := n.status()
			if err != nil {
				return err
			}
			voters := 0
			for _, member := range s.Members {
				if member.Voter && member.Live {
					voters++
				}
			}
			if s.Role == "leader" && voters == len(c) {
				leader, term = n, s.Term
				return nil
			}
		}
		return errors.New("no node reports that")
	})
	return leader, term
}

// compare fails the test unless all three replicas take part in a comparison and are equal.
func (c cluster) compare() {
	await("all replicas take part in a comparison", func() error {
		text, err := callOnce(c[0].address(), timeLimit, "BEACH.CLUSTER", "COMPARE")
		if err != nil && strings.Contains(err.Error(), "differ") {
			fail("%v", err)
		}
		if err == nil && !(strings.HasPrefix(text, "3 of 3 replicas") && strings.Contains(text, "are equal")) {
			err = fmt.Errorf("the reply is %q", text)
		}
		return err
	})
}

// without returns the other nodes.
func (c cluster) without(excluded *node) (others cluster) {
	for _, n := range c {
		if n != excluded {
			others = append(others, n)
		}
	}
	return others
}
