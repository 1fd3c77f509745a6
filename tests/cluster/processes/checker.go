package main

import (
	"fmt"
	"path/filepath"
	"strconv"

	"github.com/anishathalye/porcupine"
)

// An input is GET, SET, APPEND or CAS (compare-and-set). Every write has a unique value.
type input struct{ command, value, expected string }

type output struct {
	reply   string
	unknown bool
}

// model specifies one key. The empty string stands for an absent key. The checker can place a write
// with an unknown outcome after all reads, which is equivalent to never applying it.
var model = porcupine.Model{
	Init: func() interface{} { return "" },
	Step: func(state, anyInput, anyOutput interface{}) (bool, interface{}) {
		value, in, out := state.(string), anyInput.(input), anyOutput.(output)
		switch in.command {
		case "GET":
			return out.reply == value, value
		case "APPEND":
			value += in.value
			return out.unknown || out.reply == strconv.Itoa(len(value)), value
		case "CAS":
			if value != in.expected {
				return out.unknown, value
			}
		}
		return true, in.value
	},
	DescribeOperation: func(in, out interface{}) string { return fmt.Sprintf("%v: %+v", in, out) },
}

func isLinearizable(operations []porcupine.Operation) bool {
	result := porcupine.CheckOperationsTimeout(model, operations, timeLimit)
	if result == porcupine.Unknown {
		fail("Porcupine could not check %d operations within %v", len(operations), timeLimit)
	}
	return result == porcupine.Ok
}

// firstViolation returns a key whose operations are not linearizable, or nil if there is none.
// The clients must have stopped.
func firstViolation(h *history) *key {
	for _, k := range h.keys {
		if !isLinearizable(k.operations) {
			return k
		}
	}
	return nil
}

// checkHistory fails the test, and saves the evidence, if the history is not linearizable.
func checkHistory(h *history) {
	k := firstViolation(h)
	if k == nil {
		return
	}
	for _, o := range k.operations {
		logEvent("client %d, %d to %d ns: %s", o.ClientId, o.Call, o.Return, model.DescribeOperation(o.Input, o.Output))
	}
	_, info := porcupine.CheckOperationsVerbose(model, k.operations, timeLimit)
	must(porcupine.VisualizePath(model, info, filepath.Join(workDir, "violation.html")))
	fail("the operations on the key %s are not linearizable: see violation.html and events.log", k.name)
}
