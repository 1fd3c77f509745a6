// This program injects faults into three real beachd processes, and checks with Porcupine that the
// history of their clients is linearizable. It also checks their leases, and the availability while
// one node is sick. README.md describes it.
//
// Without -driven, the program runs as process 1 of new PID, mount and network namespaces.
// When it exits for any reason, the kernel ends the nodes and removes their networks and disks.
package main

import (
	"flag"
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"regexp"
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
	problems  []string
)

func fail(format string, arguments ...interface{}) {
	fmt.Printf("FAILED: "+format+"\n", arguments...)
	os.Exit(1)
}

// report records a problem that fails the test at its end, so that one run shows all such problems.
func report(format string, arguments ...interface{}) {
	problem := fmt.Sprintf(format, arguments...)
	problems = append(problems, problem)
	logEvent("%s", problem)
	fmt.Println("not ok:", problem)
}

func must(err error) {
	if err != nil {
		fail("%v", err)
	}
}

func openEventLog() {
	var err error
	events, err = os.Create(filepath.Join(workDir, "events.log"))
	must(err)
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

// finishHistory stops the clients after the faults have ended, and checks their history and the replicas.
func finishHistory(c cluster, h *history, stopClients func()) {
	awaitAcknowledged(h, "GET", "SET", "APPEND", "CAS")
	stopClients()
	readAllKeys(c, h)
	checkHistory(h)
	checkLeases(h)
	c.compare()
}

func addCounts(counts map[string]int, h *history) {
	for name, count := range h.counts {
		counts[name] += count
	}
}

// runRounds runs clients through every kind of short fault, and repeats that for the duration.
func runRounds(c cluster, duration time.Duration, random *rand.Rand, counts map[string]int) {
	for round := 1; round == 1 || time.Since(startTime) < duration; round++ {
		h := newHistory(fmt.Sprint("round", round))
		stopClients := startClients(c, h, random)
		injectFaults(c, round, random, counts)
		finishHistory(c, h, stopClients)
		addCounts(counts, h)
		counts["rounds"]++
		if round == 1 {
			checkCorruptionsAreFound(h)
		}
	}
	checkStaleReadsAreFound(c, random)
}

// runScenarios runs the scenarios with lasting faults whose names match the pattern.
func runScenarios(c cluster, pattern *regexp.Regexp, duration, bound time.Duration, random *rand.Rand, counts map[string]int) {
	cannotLimit := c.limitLinks(nil, limitedRate, limitedRate)
	c.clearBandwidthLimits()
	for _, plan := range allScenarios() {
		if !pattern.MatchString(plan.String()) {
			continue
		}
		if plan.limited && cannotLimit != nil {
			fmt.Printf("%v is left out, because this system cannot limit the bandwidth: %v\n", plan, cannotLimit)
			continue
		}
		addCounts(counts, runScenario(c, plan, duration, bound, random))
		counts["lasting"]++
	}
	if counts["lasting"] == 0 {
		fail("no scenario that can run here matches %q: README.md lists the names", pattern)
	}
}

func printTotals(counts map[string]int, terms int) {
	fmt.Printf("PROOF cluster-faults rounds=%d terms=%d snapshots=%d lasting=%d", counts["rounds"], terms,
		counts["snapshots"], counts["lasting"])
	for _, f := range faults {
		fmt.Printf(" %s=%d", f.name, counts[f.name])
	}
	fmt.Print("\nPROOF cluster-operations")
	for _, name := range strings.Fields("acknowledged refused conflict unknown GET SET APPEND CAS leases") {
		fmt.Printf(" %s=%d", name, counts[name])
	}
	fmt.Println()
}

func main() {
	beachd := flag.String("beachd", "", "the server program")
	library := flag.String("library", "", "the shared library that was built from preload/faults.c")
	seed := flag.Int64("seed", 1, "the seed of the faults and the commands")
	seconds := flag.Int("seconds", 0, "the time after which no further round starts")
	lasting := flag.Duration("lasting", 0, "run only the lasting faults, each for this long before and after a restart")
	only := flag.String("only", "", "a regular expression that selects the scenarios with lasting faults")
	strict := flag.Bool("strict", false, "judge the availability with the promised five seconds")
	driven := flag.Bool("driven", false, "start no nodes, and run clients as the standard input asks (see driven.go)")
	flag.StringVar(&workDir, "dir", "", "an empty directory for the logs and the mount points")
	flag.Parse()
	if *driven {
		runDriven(*seed)
		return
	}
	duration, bound := *lasting, generousBound
	if *lasting == 0 {
		duration = suiteDuration
		if *only == "" {
			*only = suiteScenarios
		}
	}
	if *strict {
		bound = strictBound
	}
	pattern, err := regexp.Compile(*only)
	must(err)

	c, err := createCluster(*beachd, *library)
	if err != nil {
		fmt.Printf("skipped: this system does not allow the test's network or mounts: %v\n", err)
		return
	}
	openEventLog()
	fmt.Printf("seed %d\n", *seed)
	random := rand.New(rand.NewSource(*seed))
	counts := map[string]int{}
	c.heal()
	c.awaitLeader()
	if *lasting == 0 {
		runRounds(c, time.Duration(*seconds)*time.Second, random, counts)
	}
	checkEarlyLeasesAreFound(c)
	checkUnavailabilityIsFound(c)
	runScenarios(c, pattern, duration, bound, random, counts)
	_, terms := c.awaitLeader()
	for _, n := range c {
		n.stop(syscall.SIGTERM)
		counts["snapshots"] += n.snapshotsInstalled()
	}
	fmt.Println("ok: every history is linearizable, and the replicas are equal after each")
	if len(problems) > 0 {
		fail("these checks of the leases and the availability did not pass:\n  %s", strings.Join(problems, "\n  "))
	}
	fmt.Printf("ok: every lease was exclusive, and the availability stayed within the bound of %v\n", bound)
	printTotals(counts, terms)
}
