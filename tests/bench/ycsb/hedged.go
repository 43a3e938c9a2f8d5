// SPDX-License-Identifier: Apache-2.0

// The binding of failures.sh. It puts the same failover policy on top of each system's Go driver, so that
// the timelines compare servers and not the defaults of drivers. Its properties are hedged.system and
// hedged.nodes, and its records have one field.
package main

import (
	"context"
	"math/rand"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gocql/gocql"
	"github.com/magiconair/properties"
	"github.com/pingcap/go-ycsb/pkg/ycsb"
	"github.com/redis/go-redis/v9"
	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/connectivity"
)

const (
	deadline   = time.Second
	hedgeDelay = 100 * time.Millisecond // doubles with each use
)

// A driver writes a value through one node, or reads it if the value is nil.
type driver func(ctx context.Context, key string, value []byte) ([]byte, error)

func quorateDriver(address string) driver {
	client := redis.NewClient(&redis.Options{Addr: address, PoolSize: 1000, MaxRetries: -1,
		DialerRetries: 1, DialerRetryTimeout: time.Nanosecond, ContextTimeoutEnabled: true})
	return func(ctx context.Context, key string, value []byte) ([]byte, error) {
		if value != nil {
			return nil, client.Set(ctx, key, value, 0).Err()
		}
		return client.Get(ctx, key).Bytes()
	}
}

func cassandraDriver(address string) driver {
	cluster := gocql.NewCluster(address)
	cluster.Keyspace, cluster.Consistency = "ycsb", gocql.Quorum
	cluster.HostFilter = gocql.WhiteListHostFilter(address)
	cluster.WriteCoalesceWaitTime, cluster.ReconnectInterval = 0, time.Second
	session := must(cluster.CreateSession())
	return func(ctx context.Context, key string, value []byte) ([]byte, error) {
		if value != nil {
			return nil, session.Query("UPDATE usertable SET field0 = ? WHERE ycsb_key = ?", value, key).
				WithContext(ctx).Exec()
		}
		err := session.Query("SELECT field0 FROM usertable WHERE ycsb_key = ?", key).WithContext(ctx).Scan(&value)
		return value, err
	}
}

func etcdDriver(address string) driver {
	client := must(etcd.New(etcd.Config{Endpoints: []string{address}, Logger: zap.NewNop()}))
	return func(ctx context.Context, key string, value []byte) ([]byte, error) {
		if client.ActiveConnection().GetState() == connectivity.TransientFailure {
			return nil, etcd.ErrNoAvailableEndpoints // with several endpoints, the client skips such a node
		}
		if value != nil {
			_, err := client.Put(ctx, key, string(value))
			return nil, err
		}
		reply, err := client.Get(ctx, key)
		if err != nil || len(reply.Kvs) == 0 {
			return nil, err
		}
		return reply.Kvs[0].Value, nil
	}
}

type hedgedDB struct {
	ycsb.DB  // the workload needs no other methods
	nodes    []driver
	inFlight []atomic.Int64
}

// pick returns the least busy of the nodes that a request has tried least often.
func (db *hedgedDB) pick(tries []int) int {
	order := rand.Perm(len(tries))
	best := order[0]
	for _, node := range order {
		if tries[node] < tries[best] ||
			tries[node] == tries[best] && db.inFlight[node].Load() < db.inFlight[best].Load() {
			best = node
		}
	}
	tries[best]++
	return best
}

// request returns the first successful reply. Slower attempts count against their node until the deadline.
func (db *hedgedDB) request(key string, value []byte) ([]byte, error) {
	until, expired := time.Now().Add(deadline), time.After(deadline)
	tries, replies := make([]int, len(db.nodes)), make(chan []byte, 16)
	for attempt, delay := 1, hedgeDelay; ; attempt++ {
		node, retry := db.pick(tries), make(chan bool)
		hasUntried := attempt < len(tries)
		db.inFlight[node].Add(1)
		go func() {
			defer db.inFlight[node].Add(-1)
			ctx, cancel := context.WithDeadline(context.Background(), until)
			defer cancel()
			if reply, err := db.nodes[node](ctx, key, value); err == nil {
				replies <- reply
			} else if hasUntried {
				close(retry)
			}
		}()
		select {
		case reply := <-replies:
			return reply, nil
		case <-expired:
			return nil, context.DeadlineExceeded
		case <-retry:
		case <-time.After(delay):
			delay *= 2
		}
	}
}

func (db *hedgedDB) Read(_ context.Context, _, key string, _ []string) (map[string][]byte, error) {
	value, err := db.request(key, nil)
	return map[string][]byte{"field0": value}, err
}

func (db *hedgedDB) Update(_ context.Context, _, key string, values map[string][]byte) error {
	_, err := db.request(key, append([]byte{}, values["field0"]...)) // the workload reuses its buffer
	return err
}

// Insert has no deadline, because the servers are still cold while the records are loaded.
func (db *hedgedDB) Insert(ctx context.Context, _, key string, values map[string][]byte) error {
	_, err := db.nodes[rand.Intn(len(db.nodes))](ctx, key, values["field0"])
	return err
}

func (db *hedgedDB) InitThread(ctx context.Context, _, _ int) context.Context { return ctx }

func (db *hedgedDB) CleanupThread(context.Context) {}

func (db *hedgedDB) Create(p *properties.Properties) (ycsb.DB, error) {
	connect := map[string]func(string) driver{
		"quorate": quorateDriver, "cassandra": cassandraDriver, "etcd": etcdDriver,
	}[p.MustGetString("hedged.system")]
	for _, address := range strings.Split(p.MustGetString("hedged.nodes"), ",") {
		db.nodes = append(db.nodes, connect(address))
	}
	db.inFlight = make([]atomic.Int64, len(db.nodes))
	return db, nil
}

func init() { ycsb.RegisterDBCreator("hedged", &hedgedDB{}) }
