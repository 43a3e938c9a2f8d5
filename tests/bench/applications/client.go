// SPDX-License-Identifier: Apache-2.0

// One routing and retry policy for every system, on top of go-redis's plain client. Its cluster client
// repeats writes with an unknown outcome, and cannot send WAITAOF on the connection of a write.
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	slotCount  = 16384
	backoff    = 50 * time.Millisecond
	mapRefresh = time.Second
)

type command = []any

// A request is one command or one MULTI block. Its reply is that of the last command.
type request struct {
	commands          []command
	isWrite, isAsking bool
	deadline          time.Time
	replies           []*redis.Cmd
	done              chan error
}

type node struct {
	client *redis.Client
	queue  chan *request
}

var (
	seeds  []string
	nodes  sync.Map // by address
	owners [slotCount]atomic.Pointer[node]
)

func nodeAt(address string) *node {
	if known, ok := nodes.Load(address); ok {
		return known.(*node)
	}
	n := &node{queue: make(chan *request, 4096), client: redis.NewClient(&redis.Options{
		Addr: address, Protocol: 2, DisableIdentity: true, PoolSize: *connections + 1, MaxRetries: -1,
		DialerRetries: 1, DialerRetryTimeout: time.Nanosecond, ReadTimeout: time.Minute,
		ContextTimeoutEnabled: true})}
	if known, ok := nodes.LoadOrStore(address, n); ok {
		return known.(*node)
	}
	for range *connections {
		go n.serve()
	}
	return n
}

func anyNode() *node { return nodeAt(seeds[rand.IntN(len(seeds))]) }

// serve sends the requests that have queued up as one pipeline. It takes no more than one
// connection's share of them, so that the other connections have work too.
func (n *node) serve() {
	share := max(1, *users / *connections)
	if *users == 1 { // Only the loaders have several requests in flight.
		share = cap(n.queue)
	}
	for first := range n.queue {
		batch := []*request{first}
		for isEmpty := false; !isEmpty && len(batch) < share; {
			select {
			case next := <-n.queue:
				batch = append(batch, next)
			default:
				isEmpty = true
			}
		}
		n.send(batch)
	}
}

func (n *node) send(batch []*request) {
	ctx, cancel := context.WithDeadline(context.Background(), batch[0].deadline)
	defer cancel()
	pipeline, hasWrite := n.client.Pipeline(), false
	for _, r := range batch {
		if r.isAsking {
			pipeline.Do(ctx, "asking")
		}
		r.replies, hasWrite = r.replies[:0], hasWrite || r.isWrite
		for _, words := range r.commands {
			r.replies = append(r.replies, pipeline.Do(ctx, words...))
		}
	}
	var synced *redis.Cmd
	if hasWrite && *waitAOF {
		// A replica answers a request for its offsets before it syncs, so WAITAOF alone can wait up to a
		// second for the next report. After WAIT, the replica has synced by the time that WAITAOF asks.
		pipeline.Do(ctx, "wait", 1, 0)
		synced = pipeline.Do(ctx, "waitaof", 1, 1, 0) // without a timeout, any reply is a success
	}
	pipeline.Exec(ctx)
	for _, r := range batch {
		err := r.firstError()
		if err == nil && r.isWrite && synced != nil && synced.Err() != nil {
			err = fmt.Errorf("WAITAOF: %v", synced.Err())
		}
		r.done <- err
	}
}

func (r *request) firstError() error {
	for _, reply := range r.replies {
		if err := reply.Err(); err != nil && err != redis.Nil {
			return err
		}
		elements, _ := reply.Val().([]any)
		for _, element := range elements {
			if err, ok := element.(error); ok {
				return fmt.Errorf("EXEC: %v", err)
			}
		}
	}
	return nil
}

// call follows redirections, and repeats a request until its deadline. It repeats a write only if
// the error proves that nothing was written.
func call(key string, isWrite bool, commands ...command) (any, error) {
	r := &request{commands: commands, isWrite: isWrite, deadline: time.Now().Add(*timeout), done: make(chan error, 1)}
	owner := &owners[slotOf(key)]
	for target, tries := owner.Load(), 1; ; tries++ {
		target.queue <- r
		err := <-r.done
		if err == nil {
			return r.replies[len(r.replies)-1].Val(), nil
		}
		var failure *net.OpError
		words := strings.Fields(err.Error())
		r.isAsking = words[0] == "ASK"
		switch words[0] {
		case "ASK":
			target = nodeAt(words[2])
		case "MOVED":
			target = nodeAt(words[2])
			owner.Store(target)
		case "TRYAGAIN", "CLUSTERDOWN", "LOADING":
			target = anyNode()
		case "NOSCRIPT":
			commands[0][0], commands[0][1] = "eval", limiterScript
		default:
			if isWrite && !(errors.As(err, &failure) && failure.Op == "dial") {
				return nil, err
			}
			target = anyNode()
		}
		if time.Until(r.deadline) < 2*backoff {
			return nil, err
		}
		if tries > 2 {
			time.Sleep(backoff)
		}
	}
}

// slotOf is the CRC-16 of the key's hash tag, or else of the whole key.
func slotOf(key string) uint16 {
	if _, rest, found := strings.Cut(key, "{"); found {
		key, _, _ = strings.Cut(rest, "}")
	}
	var crc uint16
	for _, letter := range []byte(key) {
		crc ^= uint16(letter) << 8
		for range 8 {
			crc = crc<<1 ^ crc>>15*0x1021
		}
	}
	return crc % slotCount
}

func refreshMap(patience time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	ranges, err := anyNode().client.ClusterSlots(ctx).Result()
	for _, slots := range ranges {
		owner := nodeAt(slots.Nodes[0].Addr)
		for slot := slots.Start; slot <= slots.End; slot++ {
			owners[slot].Store(owner)
		}
	}
	return err
}

// connect treats several addresses as a cluster.
func connect(addresses []string) {
	seeds = addresses
	for slot := range owners {
		owners[slot].Store(anyNode())
	}
	if len(seeds) > 1 {
		check(refreshMap(time.Minute))
	}
	if len(seeds) > 1 && !*counted {
		go func() {
			for range time.Tick(mapRefresh) {
				refreshMap(mapRefresh) // if that node is down, the next tick probably asks another
			}
		}()
	}
}
