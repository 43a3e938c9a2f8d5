// SPDX-License-Identifier: Apache-2.0

// worker TREE ADDRESSES is a worker of compare.py.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	quorate "quorate.example/quorate.git/client/go"
)

var value = bytes.Repeat([]byte("v"), 100)

// A call returns the value that it has read or written.
type call func(key string) ([]byte, error)

func redisCalls(ctx context.Context, address string) map[string]call {
	db := redis.NewClient(&redis.Options{Addr: address, ReadTimeout: 20 * time.Second})
	fmt.Println("go-redis", redis.Version())
	return map[string]call{
		"get": func(key string) ([]byte, error) { return db.Get(ctx, key).Bytes() },
		"put": func(key string) ([]byte, error) { return value, db.Set(ctx, key, value, 0).Err() },
	}
}

func quorateCalls(ctx context.Context, addresses string) map[string]call {
	client, err := quorate.New(quorate.Config{Endpoints: strings.Split(addresses, ","), Timeout: 20 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	db := client.Bucket("b")
	fmt.Println("quorate")
	return map[string]call{
		"get": func(key string) ([]byte, error) {
			entry, err := db.Get(ctx, key, nil)
			if err != nil {
				return nil, err
			}
			return entry.Value()
		},
		"put": func(key string) ([]byte, error) {
			_, err := db.Put(ctx, key, value, nil)
			return value, err
		},
	}
}

func cpuMicroseconds() int64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return (usage.Utime.Nano() + usage.Stime.Nano()) / 1000
}

func run(one call, keys []string, callers int, end time.Time) int64 {
	var count atomic.Int64
	var all sync.WaitGroup
	for range callers {
		all.Add(1)
		go func() {
			defer all.Done()
			for time.Now().Before(end) {
				if got, err := one(keys[count.Add(1)%int64(len(keys))]); err != nil || len(got) != len(value) {
					log.Fatalf("%d bytes: %v", len(got), err)
				}
			}
		}()
	}
	all.Wait()
	return count.Load()
}

func main() {
	open, keys := quorateCalls, make([]string, 1000)
	if os.Args[1] == "redis" {
		open = redisCalls
	}
	for i := range keys {
		keys[i] = fmt.Sprintf("user:%011d", i)
	}
	calls := open(context.Background(), os.Args[2])
	for {
		var name string
		var callers int
		var seconds float64
		if _, err := fmt.Scan(&name, &callers, &seconds); err != nil {
			return
		}
		before := cpuMicroseconds()
		count := run(calls[name], keys, callers, time.Now().Add(time.Duration(seconds*1e9)))
		fmt.Println(count, cpuMicroseconds()-before)
	}
}
