// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"sync"
	"time"
)

const hedgeDelay = 100 * time.Millisecond // beyond four times the mean time of a read

// hedge reads from the first node and, if that is late, also from another. The first reply from
// owners that begins to arrive cancels the other request, so a large value crosses the network once.
func (c *Client) hedge(ctx context.Context, nodes []*node, req request) (*response, *Error) {
	n := nodes[0]
	req.isSpare = true
	firstCtx, cancelFirst := context.WithCancel(ctx)
	defer cancelFirst()
	backupCtx, cancelBackup := context.WithCancel(ctx)
	defer cancelBackup()
	var winner sync.Once
	again, results := req, make(chan *response, 1)
	req.onReply = func() { winner.Do(cancelBackup) }
	again.onReply = func() { winner.Do(cancelFirst) }

	start, mean := time.Now(), time.Duration(c.meanRead.Load())
	timer := time.AfterFunc(hedgeDelay+4*mean, func() {
		var res *response
		if i := neighbour(nodes); i > 0 && backupCtx.Err() == nil && c.budget.add(-1) {
			res, _ = c.attempt(backupCtx, nodes[i], again)
		}
		results <- res
	})
	res, failure := c.attempt(firstCtx, n, req)
	c.meanRead.Store(int64(mean + (time.Since(start)-mean)/8))
	req.onReply()
	if !timer.Stop() {
		if other := <-results; other != nil && res == nil {
			n.update(func(state *nodeState) {
				if state.health == serving {
					state.health = slow
				}
			})
			return other, nil
		}
	}
	if res == nil && ctx.Err() != nil {
		n.observe(silent, start)
	}
	return res, failure
}
