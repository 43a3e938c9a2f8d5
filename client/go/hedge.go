// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"sync"
	"time"
)

const hedgeDelay = 100 * time.Millisecond // beyond four times the mean time of a read

// hedge reads from n and, if n is late, also from backup. The first reply from owners that begins
// to arrive cancels the other request, so that a large value crosses the network once.
func (c *Client) hedge(ctx context.Context, n, backup *node, req request) (*response, *Error) {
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
		if backupCtx.Err() == nil && backup.load().health == serving && c.budget.add(-1) {
			res, _ = c.attempt(backupCtx, backup, again)
		}
		results <- res
	})
	res, failure := c.attempt(firstCtx, n, req)
	c.meanRead.Store(int64(mean + (time.Since(start)-mean)/8))
	req.onReply()
	if !timer.Stop() {
		if other := <-results; other != nil && res == nil {
			return other, nil
		}
	}
	return res, failure
}
