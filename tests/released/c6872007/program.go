// SPDX-License-Identifier: Apache-2.0

// A program that uses what release 0.9 added to the Go client. Its argument is a node's HTTP address.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	quorate "quorate.example/quorate.git/client/go"
)

// expect returns a check for a call that must succeed with this result.
func expect(call, wanted string) func(any, error) {
	return func(result any, err error) {
		if err != nil || fmt.Sprint(result) != wanted {
			log.Fatalf("%s: %v, %v instead of %s", call, result, err, wanted)
		}
	}
}

func main() {
	db, err := quorate.New(quorate.Config{Endpoints: os.Args[1:], Timeout: 30 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	ctx, sets, hashes := context.Background(), db.Sets("go"), db.Hashes("go")
	expect("Add", "true")(sets.Add(ctx, "tags", "red", nil))
	expect("Add again", "false")(sets.Add(ctx, "tags", "red", nil))
	expect("Add", "true")(sets.Add(ctx, "tags", "blue", nil))
	var seen []string
	err = sets.Members(ctx, "tags", &quorate.RangeOptions{Reverse: true}, func(member string) bool {
		seen = append(seen, member)
		return true
	})
	expect("Members", "[red blue]")(seen, err)
	expect("Remove", "true")(sets.Remove(ctx, "tags", "red", nil))
	expect("Delete", "<nil>")(nil, sets.Delete(ctx, "tags", nil))
	expect("Has", "false")(sets.Has(ctx, "tags", "blue", nil))

	expect("Put", "true")(hashes.Put(ctx, "ada", "name", []byte("Ada"), nil))
	expect("Add", "5")(hashes.Add(ctx, "ada", "visits", 5, nil))
	name, err := hashes.Get(ctx, "ada", "name", nil)
	expect("Get", "Ada")(string(name), err)
	seen = nil
	err = hashes.Fields(ctx, "ada", &quorate.RangeOptions{From: "o"}, func(field string, value []byte) bool {
		seen = append(seen, field+"="+string(value))
		return true
	})
	expect("Fields", "[visits=5]")(seen, err)
}
