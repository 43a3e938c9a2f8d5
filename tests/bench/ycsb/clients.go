// SPDX-License-Identifier: Apache-2.0

// The binding of failures.sh: each system's client, set up to get past a faulty node. Its records have one
// field, and it has these properties:
//
//	clients.system      native, redis, cassandra or etcd
//	clients.nodes       addresses with commas
//	clients.speculate   the delay of Cassandra's speculative executions
//	clients.bulk        true turns off speculative executions and hedgedDriver's timer
package main

import (
	"context"
	"math/rand"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gocql/gocql"
	"github.com/magiconair/properties"
	"github.com/pingcap/go-ycsb/pkg/ycsb"
	"github.com/redis/go-redis/v9"
	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	_ "google.golang.org/grpc/balancer/leastrequest"
)

const deadline = time.Second

// A driver writes a value, or reads it if the value is nil.
type driver func(ctx context.Context, key string, value []byte) ([]byte, error)

func redisDriver(address string) driver {
	client := redis.NewClient(&redis.Options{Addr: address, PoolSize: 1000, MaxRetries: -1,
		DialerRetries: 1, DialerRetryTimeout: time.Nanosecond, ContextTimeoutEnabled: true})
	return func(ctx context.Context, key string, value []byte) ([]byte, error) {
		if value != nil {
			return nil, client.Set(ctx, key, value, 0).Err()
		}
		return client.Get(ctx, key).Bytes()
	}
}

func cassandraDriver(addresses []string, speculation gocql.SpeculativeExecutionPolicy) driver {
	cluster := gocql.NewCluster(addresses...)
	cluster.Port = int(netip.MustParseAddrPort(addresses[0]).Port())
	cluster.Keyspace, cluster.Consistency, cluster.DefaultIdempotence = "ycsb", gocql.Quorum, true
	cluster.PoolConfig.HostSelectionPolicy = gocql.TokenAwareHostPolicy(gocql.RoundRobinHostPolicy(), gocql.ShuffleReplicas())
	cluster.RetryPolicy = &gocql.SimpleRetryPolicy{NumRetries: 2}
	cluster.WriteCoalesceWaitTime, cluster.ReconnectInterval = 0, time.Second
	session := must(cluster.CreateSession())
	run := func(ctx context.Context, statement string, values ...any) (value []byte, err error) {
		for {
			rows := session.Query(statement, values...).WithContext(ctx).SetSpeculativeExecutionPolicy(speculation).Iter()
			rows.Scan(&value)
			// gocql fails a query if a speculative execution finds no further node, even while others still run.
			if err = rows.Close(); err == nil || ctx.Err() != nil {
				return value, err
			}
			time.Sleep(time.Millisecond)
		}
	}
	return func(ctx context.Context, key string, value []byte) ([]byte, error) {
		if value != nil {
			return run(ctx, "UPDATE usertable SET field0 = ? WHERE ycsb_key = ?", value, key)
		}
		return run(ctx, "SELECT field0 FROM usertable WHERE ycsb_key = ?", key)
	}
}

// etcd's default balancer, round robin, would keep sending a third of the requests to a paused member.
func etcdDriver(addresses []string) driver {
	const balancer = `{"loadBalancingConfig": [{"least_request_experimental": {"choiceCount": 10}}]}`
	client := must(etcd.New(etcd.Config{Endpoints: addresses, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithDisableServiceConfig(), grpc.WithDefaultServiceConfig(balancer)}}))
	return func(ctx context.Context, key string, value []byte) ([]byte, error) {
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

// hedgedDriver repeats late and failed requests for the clients that cannot do so themselves.
type hedgedDriver struct {
	nodes    []driver
	inFlight []atomic.Int64
	delay    time.Duration
}

func hedged(nodes []driver, delay time.Duration) driver {
	return (&hedgedDriver{nodes, make([]atomic.Int64, len(nodes)), delay}).request
}

// pick returns the least busy of the nodes that a request has tried least often.
func (db *hedgedDriver) pick(tries []int) int {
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
func (db *hedgedDriver) request(ctx context.Context, key string, value []byte) ([]byte, error) {
	until, _ := ctx.Deadline()
	tries, replies := make([]int, len(db.nodes)), make(chan []byte, 16)
	for attempt, delay := 1, db.delay; ; attempt++ {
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
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-retry:
		case <-time.After(delay):
			delay *= 3
		}
	}
}

type clientDB struct {
	ycsb.DB // the workload needs no other methods
	driver  driver
}

func (db *clientDB) request(key string, value []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	return db.driver(ctx, key, value)
}

func (db *clientDB) Read(_ context.Context, _, key string, _ []string) (map[string][]byte, error) {
	value, err := db.request(key, nil)
	return map[string][]byte{"field0": value}, err
}

func (db *clientDB) Update(_ context.Context, _, key string, values map[string][]byte) error {
	_, err := db.request(key, append([]byte{}, values["field0"]...)) // the workload reuses its buffer
	return err
}

func (db *clientDB) Insert(ctx context.Context, table, key string, values map[string][]byte) error {
	return db.Update(ctx, table, key, values)
}

func (db *clientDB) InitThread(ctx context.Context, _, _ int) context.Context { return ctx }

func (db *clientDB) CleanupThread(context.Context) {}

func (db *clientDB) Create(p *properties.Properties) (ycsb.DB, error) {
	addresses := strings.Split(p.MustGetString("clients.nodes"), ",")
	delay := must(time.ParseDuration(p.MustGetString("clients.speculate")))
	speculation := &gocql.SimpleSpeculativeExecution{NumAttempts: 1, TimeoutDelay: delay}
	isBulk := p.GetBool("clients.bulk", false)
	if isBulk {
		speculation.NumAttempts, delay = 0, time.Hour
	}
	switch p.MustGetString("clients.system") {
	case "native":
		db.driver = nativeDriver(addresses)
	case "redis":
		var nodes []driver
		for _, address := range addresses {
			nodes = append(nodes, redisDriver(address))
		}
		db.driver = hedged(nodes, delay)
	case "cassandra":
		db.driver = cassandraDriver(addresses, speculation)
	case "etcd": // its balancer chooses the member for each attempt
		db.driver = hedged(slices.Repeat([]driver{etcdDriver(addresses)}, len(addresses)), delay)
	}
	// The client connects and measures the nodes before the load begins. A cold server may fail these requests.
	_, err := db.request("first", []byte("value"))
	for i := 0; i < 30 && err == nil && !isBulk; i++ {
		_, err = db.request("first", nil)
	}
	return db, nil
}

func init() { ycsb.RegisterDBCreator("clients", &clientDB{}) }
