// SPDX-License-Identifier: Apache-2.0

// A program that uses what release 0.7 added to the Go client. Its argument is a node's HTTP address.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"time"

	quorate "quorate.example/quorate.git/client/go"
)

func main() {
	config := quorate.Config{Endpoints: os.Args[1:], Timeout: 30 * time.Second, MaxConnections: 1}
	db, err := quorate.New(config)
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	options := &quorate.UpdateOptions{OnFallback: func() { log.Fatal("no owner answered") }}
	more := func(old []byte) ([]byte, error) { return append(old, '!'), nil }
	for _, want := range []string{"!", "!!"} {
		if value, err := db.Bucket("go").Update(context.Background(), "k", options, more); string(value) != want {
			log.Fatalf("Update: %q, %v", value, err)
		}
	}
	config.Secrets = "absent"
	if _, err = quorate.New(config); !errors.Is(err, quorate.ErrInvalid) {
		log.Fatal("missing secrets: ", err)
	}
}
