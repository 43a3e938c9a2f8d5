// SPDX-License-Identifier: Apache-2.0

// A program that uses what release 0.8 added to the Go client. Its argument is a node's HTTP address.
package main

import (
	"context"
	"log"
	"os"
	"time"

	quorate "quorate.example/quorate.git/client/go"
)

func main() {
	db, err := quorate.New(quorate.Config{Endpoints: os.Args[1:], Timeout: 30 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	var stored quorate.Replicas
	ctx, bucket, all := context.Background(), db.Bucket("go"), quorate.Replicas{Owners: 3, Fallbacks: 0}
	options := &quorate.WriteOptions{W: quorate.All, Strict: true, Answered: &stored}
	if _, err = bucket.Put(ctx, "k", []byte("value"), options); err != nil || stored != all {
		log.Fatalf("Put: %v, %v", stored, err)
	}
	entry, err := bucket.Get(ctx, "k", &quorate.ReadOptions{R: quorate.All, Strict: true})
	if err != nil || entry.Answered != all {
		log.Fatalf("Get: %v, %v", entry, err)
	}
}
