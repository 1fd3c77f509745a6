// This program injects faults into three real beachd processes, and checks with Porcupine that the
// history of their clients is linearizable. README.md describes it.
//
// The program runs as process 1 of new PID, mount and network namespaces. When it exits for any
// reason, the kernel ends the nodes and removes their networks and disks.
package main

import (
	"flag"
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// timeLimit bounds every wait. It is long because the test may share two processors with others.
const timeLimit = 2 * time.Minute

var (
	startTime = time.Now()
	workDir   string
	events    *os.File
)

func fail(format string, arguments ...interface{}) {
	fmt.Printf("FAILED: "+format+"\n", arguments...)
	os.Exit(1)
}

func must(err error) {
	if err != nil {
		fail("%v", err)
	}
}

// logEvent appends a line to events.log, with the time of day to relate it to the nodes' logs.
func logEvent(format string, arguments ...interface{}) {
	_, err := fmt.Fprintf(events, "%s %d ns: %s\n", time.Now().UTC().Format("15:04:05.000"), now(),
		fmt.Sprintf(format, arguments...))
	must(err)
}

// await repeats the attempt until it returns nil, and fails the test after timeLimit.
func await(condition string, attempt func() error) {
	for deadline := time.Now().Add(timeLimit); ; time.Sleep(20 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			fail("timed out after %v of waiting until %s: %v", timeLimit, condition, err)
		}
	}
}

// awaitAcknowledged waits until each command has succeeded ten times, because a history without
// successes would pass every check.
func awaitAcknowledged(h *history, commands ...string) {
	for _, command := range commands {
		await("the clients make progress", func() error {
			if count := h.count(command); count < 10 {
				return fmt.Errorf("%s has succeeded only %d times", command, count)
			}
			return nil
		})
	}
}

// runRound runs clients through every kind of fault, checks the result, and returns the history.
func runRound(c cluster, round int, random *rand.Rand, counts map[string]int) *history {
	h := newHistory(fmt.Sprint("round", round))
	stop := startClients(c, h, random)
	injectFaults(c, round, random, counts)
	awaitAcknowledged(h, "GET", "SET", "APPEND", "CAS")
	stop()
	readAllKeys(c, h)
	checkHistory(h)
	c.compare()
	for name, count := range h.counts {
		counts[name] += count
	}
	return h
}

func printTotals(counts map[string]int, rounds, terms int) {
	fmt.Printf("PROOF cluster-faults rounds=%d terms=%d snapshots=%d", rounds, terms, counts["snapshots"])
	for _, f := range faults {
		fmt.Printf(" %s=%d", f.name, counts[f.name])
	}
	fmt.Print("\nPROOF cluster-operations")
	for _, name := range strings.Fields("acknowledged refused conflict unknown GET SET APPEND CAS") {
		fmt.Printf(" %s=%d", name, counts[name])
	}
	fmt.Println()
}

func main() {
	beachd := flag.String("beachd", "", "the server program")
	seed := flag.Int64("seed", 1, "the seed of the faults and the commands")
	seconds := flag.Int("seconds", 0, "the time after which no further round starts")
	flag.StringVar(&workDir, "dir", "", "an empty directory for the logs and the mount points")
	flag.Parse()

	c, err := createCluster(*beachd)
	if err != nil {
		fmt.Printf("skipped: this system does not allow the test's network or mounts: %v\n", err)
		return
	}
	events, err = os.Create(filepath.Join(workDir, "events.log"))
	must(err)
	fmt.Printf("seed %d\n", *seed)
	random := rand.New(rand.NewSource(*seed))
	counts := map[string]int{}
	c.heal()
	c.awaitLeader()
	checkCorruptionsAreFound(runRound(c, 1, random, counts))
	rounds := 1
	for time.Since(startTime) < time.Duration(*seconds)*time.Second {
		rounds++
		runRound(c, rounds, random, counts)
	}
	fmt.Println("ok: every history is linearizable, and the replicas are equal after every round")
	checkStaleReadsAreFound(c, random)
	_, terms := c.awaitLeader()
	for _, n := range c {
		n.stop(syscall.SIGTERM)
		counts["snapshots"] += n.snapshotsInstalled()
	}
	printTotals(counts, rounds, terms)
}
