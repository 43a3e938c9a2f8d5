// SPDX-License-Identifier: Apache-2.0

// Checks the history of one key, which record.py writes, with Porcupine. Reads standard input.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const minWritten, minRefused = 40, 10

// A request to a register. Values are unique, and the empty string means that there is none.
type request struct {
	Call, Return int64
	Outcome      string  // written, refused, read or unknown
	Expect       *string // the condition, if any
	Seen         *string // the value before the request, if the response has it
	Value        string
}

// A write with an unknown outcome never returns. If it had no effect, it is ordered after an
// artificial last request, so that the search need not try it at every position.
const ended = "ended"

func step(state, input, _ any) (bool, any) {
	r := input.(request)
	if state == ended || r.Outcome == ended {
		return true, ended
	}
	if r.Seen != nil && *r.Seen != state {
		return false, state
	}
	holds := r.Expect == nil || *r.Expect == state
	switch r.Outcome {
	case "read":
		return true, state
	case "refused":
		return !holds, state
	}
	return holds, r.Value
}

func main() {
	log.SetFlags(0)
	var requests []request
	counts, seen := map[string]int{}, map[string]bool{}
	for decoder := json.NewDecoder(os.Stdin); ; {
		var r request
		if err := decoder.Decode(&r); err == io.EOF {
			break
		} else if err != nil {
			log.Fatal(err)
		}
		requests = append(requests, r)
		counts[r.Outcome]++
		if r.Seen != nil {
			seen[*r.Seen] = true
		}
	}
	if counts["written"] < minWritten || counts["refused"] < minRefused {
		log.Fatal("too few successes or conflicts: ", counts)
	}
	history := []porcupine.Operation{
		{Input: request{Outcome: ended}, Call: math.MaxInt64 - 1, Return: math.MaxInt64}}
	for _, r := range requests {
		if r.Outcome == "unknown" {
			if r.Expect == nil && !seen[r.Value] {
				continue // assuming that it had no effect shortens the search, and hides no error
			}
			r.Return = math.MaxInt64
		}
		history = append(history, porcupine.Operation{Input: r, Call: r.Call, Return: r.Return})
	}
	model := porcupine.Model{Init: func() any { return "" }, Step: step}
	switch porcupine.CheckOperationsTimeout(model, history, 20*time.Second) {
	case porcupine.Ok:
		fmt.Println("linearizable:", counts)
	case porcupine.Illegal:
		log.Fatal("not linearizable: ", counts)
	default:
		log.Fatal("the search timed out: ", counts)
	}
}
