// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"hash/maphash"
	"math"
	"sync"
	"time"
)

const (
	retriesPerSecond = 100
	maxRetryBurst    = 50
)

// retryBudget is a token bucket that limits the rate of a client's retries, however many calls are
// failing. A successful retry earns two more, so waiting calls finish quickly when a fault ends.
type retryBudget struct {
	mutex      sync.Mutex
	retries    float64
	refilledAt time.Time
}

// add changes the budget, unless that would make it negative.
func (b *retryBudget) add(retries float64) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	now := time.Now()
	retries += b.retries + now.Sub(b.refilledAt).Seconds()*retriesPerSecond
	if retries >= 0 {
		b.retries, b.refilledAt = math.Min(retries, maxRetryBurst), now
	}
	return retries >= 0
}

// do sends the request to one node after another, for as long as that is safe and may help.
func (c *Client) do(ctx context.Context, req request) (*response, error) {
	if failure := c.acquireSlot(ctx, nil); failure != nil {
		return nil, failure
	}
	c.budget.add(0.1)
	giveUp := time.Now().Add(c.config.Timeout)
	res, failure := c.ownersFirst(ctx, req)
	req.first = nil
	for retry := 1; res == nil; retry++ {
		if failure.final(ctx) || failure.lasting || time.Now().After(giveUp) {
			return nil, failure
		}
		if backOff(ctx, retry); ctx.Err() != nil {
			return nil, interrupted(ctx.Err(), failure)
		}
		if !c.budget.add(-1) {
			continue
		}
		if failure := c.acquireSlot(ctx, failure); failure != nil {
			return nil, failure
		}
		if res, failure = c.ownersFirst(ctx, req); res != nil {
			c.budget.add(2)
		}
	}
	if req.answered != nil {
		*req.answered = res.replicas()
	}
	return res, nil
}

// acquireSlot waits for the call's turn. The call's previous failure, last, may be nil.
func (c *Client) acquireSlot(ctx context.Context, last *Error) *Error {
	queuedAt := time.Now()
	select {
	case c.slots <- struct{}{}:
	case <-ctx.Done():
		return interrupted(ctx.Err(), last)
	}
	if c.isStalledSince(queuedAt) {
		<-c.slots
		return &Error{Code: "TIMEOUT", Message: "no node answers the calls ahead of this one"}
	}
	return nil
}

// isStalledSince reports that a call has waited long enough to try every node, and none answered.
func (c *Client) isStalledSince(since time.Time) bool {
	for _, n := range c.nodes {
		if answeredAt := n.load().answeredAt; answeredAt.After(since) {
			since = answeredAt
		}
	}
	return time.Since(since) > time.Duration(len(c.nodes))*(c.config.Timeout+replyGrace)
}

// round asks each node at most once. A node that answers from fallback nodes alone may be cut off
// from the key's owners, so its response counts only if no other node does better.
func (c *Client) round(ctx context.Context, req request) (fallback *response, reported *Error) {
	nodes := c.ranked(req.first)
	for i, n := range nodes {
		if err := ctx.Err(); err != nil {
			return fallback, interrupted(err, reported)
		}
		req.isSearch = fallback != nil || reported != nil && reported.Code == "UNAVAILABLE"
		if req.isSearch && n.load().health == down {
			continue
		}
		var res *response
		var failure *Error
		if req.isKeyRead && req.seeksOwners && i == 0 { // After a survey, a hedge could change sides.
			res, failure = c.hedge(ctx, nodes, req)
		} else {
			res, failure = c.attempt(ctx, n, req)
		}
		switch {
		case failure == nil && !res.isFallbackOnly():
			return res, nil
		case failure == nil && fallback == nil:
			fallback = res
		case failure == nil:
		case failure.final(ctx), failure.report.needed > 0,
			failure.Code == "OVERLOADED" && fallback == nil:
			return fallback, failure
		case reported == nil || failure.Code != "CONNECT": // A node's reason says more.
			reported = failure
		}
	}
	return fallback, reported
}

// backOff sleeps for a random time that grows with the attempts, or until the context ends.
func backOff(ctx context.Context, attempt int) {
	if attempt > 5 {
		attempt = 5
	}
	// Before Go 1.20, math/rand gives every process the same numbers. A new hash has a random seed.
	random := new(maphash.Hash).Sum64()
	timer := time.NewTimer(time.Duration(random % (uint64(10*time.Millisecond) << attempt)))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
