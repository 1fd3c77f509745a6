// With -driven, another program starts and kills the nodes, and this one only runs plain clients and
// checks their history. It answers each line of its standard input with one line of JSON.
//
//	start ADDRESS   starts clients on that node
//	excuse ADDRESS  stops listing the errors of those clients, because the node is about to be killed
//	stop ADDRESS    stops those clients
//	progress        waits until the clients of every node have completed further requests
//	check           stops all clients, reads every key through their nodes, and checks the history

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	plainDeadline    = 30 * time.Second // the server's default
	progressRequests = 50
	errorsListedMax  = 20
)

var plainSteps = []func(*client){
	func(c *client) { c.sendPipeline("GET") },
	(*client).sendRandomCommands,
	(*client).sendRandomCommands,
	(*client).competeForLeases,
}

// A drivenNode holds the clients of one node.
type drivenNode struct {
	clientGroup
	answered atomic.Int64
	excused  atomic.Bool
}

type driver struct {
	history *history
	random  *rand.Rand
	nodes   map[string]*drivenNode // by address
	clients int

	mutex      sync.Mutex // guards the fields below
	errors     []string
	errorCount int
}

func (d *driver) newClient(address string) *client {
	d.clients++
	return &client{id: d.clients - 1, address: address, deadline: plainDeadline, history: d.history,
		random: rand.New(rand.NewSource(d.random.Int63()))}
}

func (d *driver) start(address string) {
	n := &drivenNode{}
	d.nodes[address] = n
	for _, step := range plainSteps {
		c := d.newClient(address)
		c.observe = func(result outcome, text string) {
			if result == acknowledged || result == conflict {
				n.answered.Add(1)
			} else if !n.excused.Load() {
				d.noteError(address, text)
			}
		}
		n.start(c, step)
	}
}

func (d *driver) noteError(address, text string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	logEvent("a client of %s got: %s", address, text)
	d.errorCount++
	if len(d.errors) < errorsListedMax {
		d.errors = append(d.errors, address+": "+text)
	}
}

func (d *driver) awaitProgress() {
	wanted := map[string]int64{}
	for address, n := range d.nodes {
		wanted[address] = n.answered.Load() + progressRequests
	}
	for address, n := range d.nodes {
		await("the clients of "+address+" make progress", func() error {
			if missing := wanted[address] - n.answered.Load(); missing > 0 {
				return fmt.Errorf("%d of %d requests are missing", missing, progressRequests)
			}
			return nil
		})
	}
}

func (d *driver) check() {
	awaitAcknowledged(d.history, "GET", "SET", "APPEND", "CAS")
	for _, n := range d.nodes {
		n.stop()
	}
	for address := range d.nodes {
		d.newClient(address).readAllKeys()
	}
	checkHistory(d.history)
	if overlap := firstOverlap(d.history.leases); overlap != "" {
		fail("a lease ended early: %s", overlap)
	}
}

func (d *driver) obey(line string) {
	logEvent("%s", line)
	request, address, _ := strings.Cut(line, " ")
	switch n := d.nodes[address]; {
	case request == "start" && n == nil:
		d.start(address)
	case request == "excuse" && n != nil:
		n.excused.Store(true)
	case request == "stop" && n != nil:
		n.stop()
		delete(d.nodes, address)
	case request == "progress":
		d.awaitProgress()
	case request == "check":
		d.check()
	default:
		fail("cannot carry out %q: driven.go lists the requests", line)
	}
}

func (d *driver) answer() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	must(json.NewEncoder(os.Stdout).Encode(map[string]interface{}{
		"acknowledged": d.history.count(string(acknowledged)),
		"unknown":      d.history.count(string(unknown)),
		"leases":       d.history.count("leases"),
		"error_count":  d.errorCount,
		"errors":       d.errors,
	}))
}

func runDriven(seed int64) {
	openEventLog()
	d := &driver{history: newHistory("history"), random: rand.New(rand.NewSource(seed)),
		nodes: map[string]*drivenNode{}, errors: []string{}}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		d.obey(lines.Text())
		d.answer()
	}
}
