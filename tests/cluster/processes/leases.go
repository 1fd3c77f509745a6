package main

import (
	"fmt"
	"strconv"
	"time"
)

// The clients never release a lock. They compete for one lock with a short TTL throughout. They also
// begin to compete for a new lock at regular intervals, because only a free lock can be granted while
// the cluster's time stands still, and only such a lease ends early when that time jumps.
const (
	shortLeaseTTL   = 500 * time.Millisecond
	longLeaseTTL    = 3 * time.Second
	newLockInterval = 500 * time.Millisecond
)

// A TTL may end 1% early while the cluster's time approaches the wall clocks.
const leaseFractionMin = 0.99

type lock struct {
	number int
	ttl    time.Duration
}

var shortLock = lock{ttl: shortLeaseTTL}

// A lease is an acknowledged SET NX PX. The server started it at some time between asked and granted.
type lease struct {
	lock
	client         int
	asked, granted int64
}

// safeUntil returns the time until which the holder may rely on the lease.
func (l lease) safeUntil() int64 { return l.asked + int64(leaseFractionMin*float64(l.ttl)) }

// competeForLeases asks for the short lock, and for each lock whose first lease may still last.
func (c *client) competeForLeases() {
	locks, newest := []lock{shortLock}, int(now()/int64(newLockInterval))
	for age := 0; age <= int(longLeaseTTL/newLockInterval); age++ {
		locks = append(locks, lock{newest - age, longLeaseTTL})
	}
	c.askForLeases(locks...)
	time.Sleep(20 * time.Millisecond)
}

// askForLeases asks for the locks in one pipeline, and records the leases that the server grants.
// After an unknown outcome, the client does not hold the lock.
func (c *client) askForLeases(locks ...lock) {
	var requests [][]string
	for _, l := range locks {
		ttl := strconv.FormatInt(l.ttl.Milliseconds(), 10)
		requests = append(requests, []string{"SET", c.history.lockName(l), c.uniqueValue(), "NX", "PX", ttl})
	}
	asked := now()
	err := c.connection.send(requests...)
	for i := 0; i < len(locks) && err == nil; i++ {
		var r reply
		if r, err = c.connection.receive(); c.classify(r, err) == acknowledged && !r.null {
			c.history.recordLease(lease{locks[i], c.id, asked, now()})
		}
	}
	if err != nil {
		c.disconnect()
	}
}

// firstOverlap describes two leases of one lock that were held at the same time, or returns "" if
// there are none. The leases are in the order of their replies. A late reply can hide the order in
// which the server granted two leases, so both orders must be impossible.
func firstOverlap(leases []lease) string {
	for i, second := range leases {
		for _, first := range leases[:i] {
			if first.lock == second.lock && second.granted < first.safeUntil() && first.granted < second.safeUntil() {
				return fmt.Sprintf("client %d got a lock of %v only %v after client %d had asked for it, at %d ns",
					second.client, first.ttl, time.Duration(second.granted-first.asked).Round(time.Millisecond),
					first.client, first.asked)
			}
		}
	}
	return ""
}

// checkLeases reports a problem if a lock had two holders. The clients must have stopped.
func checkLeases(h *history) {
	if overlap := firstOverlap(h.leases); overlap != "" {
		report("%s: a lease ended early: %s", h.prefix, overlap)
	}
}
