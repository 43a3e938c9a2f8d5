// SPDX-License-Identifier: Apache-2.0

// The cluster client of go-redis, for driver.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

func run(ctx context.Context, db *redis.ClusterClient, verb, key string) (any, error) {
	switch verb {
	case "set":
		return db.Set(ctx, key, "v", 0).Result()
	case "get":
		return db.Get(ctx, key).Result()
	}
	var count atomic.Int64
	err := db.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error {
		if verb == "flush" {
			return node.FlushDB(ctx).Err()
		}
		keys := node.Scan(ctx, 0, key, 100).Iterator()
		for keys.Next(ctx) {
			count.Add(1)
		}
		return keys.Err()
	})
	return count.Load(), err
}

func main() {
	db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: os.Args[2:], ReadOnly: os.Args[1] == "replicas"})
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		verb, key, _ := strings.Cut(lines.Text(), " ")
		if result, err := run(context.Background(), db, verb, key); err != nil {
			fmt.Println("error", err)
		} else {
			fmt.Println(result)
		}
	}
}
