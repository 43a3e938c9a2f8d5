// SPDX-License-Identifier: Apache-2.0

// Reads the history of one key from each line of standard input, and prints Porcupine's verdict.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// A request to a register. Values are unique, and the empty string means that there is none.
type request struct {
	Call, Return int64
	Outcome      string  // ok, conflict, read or unknown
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
	case "conflict":
		return !holds, state
	}
	return holds, r.Value
}

func main() {
	model := porcupine.Model{Init: func() any { return "" }, Step: step}
	for decoder := json.NewDecoder(os.Stdin); decoder.More(); {
		var requests []request
		if err := decoder.Decode(&requests); err != nil {
			log.Fatal(err)
		}
		history := []porcupine.Operation{
			{Input: request{Outcome: ended}, Call: math.MaxInt64 - 1, Return: math.MaxInt64}}
		for _, r := range requests {
			if r.Outcome == "unknown" {
				r.Return = math.MaxInt64
			}
			history = append(history, porcupine.Operation{Input: r, Call: r.Call, Return: r.Return})
		}
		fmt.Println(porcupine.CheckOperationsTimeout(model, history, 20*time.Second))
	}
}
