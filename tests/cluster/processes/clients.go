package main

import (
	"fmt"
	"math/rand"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A client sends commands to one node, and records each outcome. It never sends a command again.
type client struct {
	id         int
	address    string
	deadline   time.Duration
	setup      [][]string // the commands for each new connection
	random     *rand.Rand
	history    *history
	connection *connection
	writes     int
	observe    func(result outcome, text string) // if it is not nil, it sees the outcome of every request
}

// Each node gets one client of each of these kinds. The short deadlines expire during a failover,
// and the long one lets a request wait for the new leader. A separate reader keeps reading from a
// node whose writers are blocked.
var clientKinds = []struct {
	deadline time.Duration
	step     func(*client)
}{
	{200 * time.Millisecond, func(c *client) { c.sendPipeline("GET") }},
	{200 * time.Millisecond, (*client).sendRandomCommands},
	{time.Second, (*client).sendRandomCommands},
	{10 * time.Second, (*client).sendRandomCommands},
	{time.Second, (*client).writeLargeValue},
	{time.Second, (*client).competeForLeases},
}

// startClients starts the clients of all nodes, and returns a function that stops them.
func startClients(nodes cluster, h *history, random *rand.Rand) (stop func()) {
	var group clientGroup
	for id := 0; id < len(nodes)*len(clientKinds); id++ {
		kind := clientKinds[id%len(clientKinds)]
		deadline := []string{"BEACH.DEADLINE", strconv.FormatInt(kind.deadline.Milliseconds(), 10)}
		group.start(&client{id: id, address: nodes[id/len(clientKinds)].address(), deadline: kind.deadline,
			setup: [][]string{deadline}, random: rand.New(rand.NewSource(random.Int63())), history: h}, kind.step)
	}
	return group.stop
}

// A clientGroup runs clients that stop together.
type clientGroup struct {
	stopping atomic.Bool
	running  sync.WaitGroup
}

// start lets the client repeat its step, with short random pauses.
func (g *clientGroup) start(c *client, step func(*client)) {
	g.running.Add(1)
	go func() {
		defer g.running.Done()
		defer c.disconnect()
		for !g.stopping.Load() {
			time.Sleep(time.Duration(c.random.Intn(20_000)) * time.Microsecond)
			if c.connect() {
				step(c)
			}
		}
	}()
}

// stop waits until each client has finished its step.
func (g *clientGroup) stop() {
	g.stopping.Store(true)
	g.running.Wait()
}

// connect returns whether the client has a connection, after opening one if necessary.
func (c *client) connect() bool {
	if c.connection != nil {
		return true
	}
	var err error
	if c.connection, err = dial(c.address, c.deadline+2*time.Second); err != nil {
		c.classify(reply{}, err)
		return false
	}
	for _, command := range c.setup {
		if !c.prepare(command...) {
			return false
		}
	}
	return true
}

func (c *client) disconnect() {
	if c.connection != nil {
		c.connection.close()
		c.connection = nil
	}
}

// prepare sends a command that changes only the connection's state, and disconnects if it fails.
func (c *client) prepare(command ...string) bool {
	if c.classify(c.connection.call(command...)) != acknowledged {
		c.disconnect()
	}
	return c.connection != nil
}

// classify returns the outcome of one of the client's requests.
func (c *client) classify(r reply, err error) outcome {
	result := classify(r, err)
	if c.observe != nil {
		text := r.text
		if err != nil {
			text = err.Error()
		} else if len(r.elements) == 1 {
			text = r.elements[0].text
		}
		c.observe(result, text)
	}
	return result
}

// classify returns the outcome that docs/reference/errors.md promises for a reply.
func classify(r reply, err error) outcome {
	switch {
	case err != nil:
		return unknown
	case r.kind == '*' && r.null:
		return conflict
	case r.kind == '*' && len(r.elements) == 1:
		return classify(r.elements[0], nil)
	case !r.isError():
		return acknowledged
	case strings.HasPrefix(r.text, "UNKNOWN"):
		return unknown
	case !strings.HasPrefix(r.text, "TRYAGAIN") && !strings.HasPrefix(r.text, "NOSPACE"):
		fail("a client received an unexpected error: %s", r.text)
	}
	return refused
}

func (c *client) uniqueValue() string {
	c.writes++
	return fmt.Sprintf("(%d.%d)", c.id, c.writes)
}

func (c *client) sendRandomCommands() {
	if c.random.Intn(4) == 0 {
		c.compareAndSet()
		return
	}
	commands := make([]string, 1+c.random.Intn(3))
	for i := range commands {
		commands[i] = []string{"GET", "SET", "APPEND", "APPEND"}[c.random.Intn(4)]
	}
	c.sendPipeline(commands...)
}

// sendPipeline sends the commands together, each with a random key. They count as concurrent.
func (c *client) sendPipeline(commands ...string) {
	var keys []*key
	var inputs []input
	var requests [][]string
	for _, command := range commands {
		k, in := c.history.chooseKey(c.random, command), input{command: command}
		request := []string{command, k.name}
		if command != "GET" {
			in.value = c.uniqueValue()
			request = append(request, in.value)
		}
		keys, inputs, requests = append(keys, k), append(inputs, in), append(requests, request)
	}
	calledAt := now()
	err := c.connection.send(requests...)
	for i, k := range keys {
		var r reply
		if err == nil {
			r, err = c.connection.receive()
		}
		c.history.record(c.id, k, inputs[i], calledAt, c.classify(r, err), r.text)
	}
	if err != nil {
		c.disconnect()
	}
}

// read records a GET, and returns the value and whether it was acknowledged.
func (c *client) read(k *key) (string, bool) {
	calledAt := now()
	r, err := c.connection.call("GET", k.name)
	result := c.classify(r, err)
	c.history.record(c.id, k, input{command: "GET"}, calledAt, result, r.text)
	if result != acknowledged {
		c.disconnect()
	}
	return r.text, result == acknowledged
}

// compareAndSet replaces the value that it reads after WATCH.
func (c *client) compareAndSet() {
	k := c.history.chooseKey(c.random, "CAS")
	in := input{command: "CAS", value: c.uniqueValue()}
	ok := c.prepare("WATCH", k.name)
	if ok {
		in.expected, ok = c.read(k)
	}
	calledAt, result := now(), refused
	if ok && c.prepare("MULTI") && c.prepare("SET", k.name, in.value) {
		result = c.classify(c.connection.call("EXEC"))
	}
	c.history.record(c.id, k, in, calledAt, result, "")
	if result == refused || result == unknown {
		c.disconnect()
	}
}

// writeLargeValue fills the memtables and the Raft log, so that nodes need disk space and snapshots.
// The history omits these keys, but the comparison of the replicas covers them.
func (c *client) writeLargeValue() {
	value := make([]byte, 8<<10)
	c.random.Read(value)
	if c.classify(c.connection.call("SET", fmt.Sprint("large:", c.random.Intn(100)), string(value))) == unknown {
		c.disconnect()
	}
}

// readAllKeys reads every key of the history on every node, so that the checker sees a lost write
// even if no client read the key again.
func readAllKeys(nodes cluster, h *history, setup ...[]string) {
	for i, n := range nodes {
		reader := client{id: i * len(clientKinds), address: n.address(), deadline: timeLimit, setup: setup, history: h}
		reader.readAllKeys()
	}
}

func (c *client) readAllKeys() {
	defer c.disconnect()
	for _, k := range c.history.keys {
		await(c.address+" answers the final reads", func() error {
			if c.connect() {
				if _, ok := c.read(k); ok {
					return nil
				}
			}
			return fmt.Errorf("it did not return %s", k.name)
		})
	}
}
