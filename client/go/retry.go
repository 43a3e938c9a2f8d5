// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"hash/maphash"
	"sync"
	"time"
)

const maxRetries = 5 // of one call, beyond asking each node once

// retryBudget allows a tenth of the calls to be retried, and a few more. When many calls fail at
// once, the client therefore passes the failures on instead of multiplying them.
type retryBudget struct {
	mutex   sync.Mutex
	retries float64
}

// add changes the budget, unless that would take it out of its range.
func (b *retryBudget) add(retries float64) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if retries += b.retries; retries < 0 || retries > 50 {
		return false
	}
	b.retries = retries
	return true
}

// do sends the request to one node after another, for as long as that is safe and may help.
func (c *Client) do(ctx context.Context, req request) (*response, error) {
	queuedAt := time.Now()
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	case <-ctx.Done():
		return nil, interrupted(ctx.Err(), nil)
	}
	if c.isStalledSince(queuedAt) {
		return nil, &Error{Code: "TIMEOUT", Message: "no node answers the calls ahead of this one"}
	}
	c.budget.add(0.1)
	giveUp := time.Now().Add(c.config.Timeout)
	for retry := 1; ; retry++ {
		res, failure := c.round(ctx, req)
		if res != nil {
			return res, nil
		}
		reachedNode := failure.Code != "CONNECT"
		if failure.final(ctx) || failure.lasting || time.Now().After(giveUp) ||
			reachedNode && (retry > maxRetries || !c.budget.add(-1)) {
			return nil, failure
		}
		if backOff(ctx, retry); ctx.Err() != nil {
			return nil, interrupted(ctx.Err(), failure)
		}
		req.first = nil
	}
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
	for _, n := range c.ranked(req.first) {
		if err := ctx.Err(); err != nil {
			return fallback, interrupted(err, reported)
		}
		req.isSearch = fallback != nil || reported != nil && reported.Code == "UNAVAILABLE"
		if req.isSearch && n.load().health == down {
			continue
		}
		res, failure := c.attempt(ctx, n, req)
		switch {
		case failure == nil && !res.isFallbackOnly():
			return res, nil
		case failure == nil && fallback == nil:
			fallback = res
		case failure == nil:
		case failure.final(ctx) || failure.Code == "OVERLOADED" && fallback == nil:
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
