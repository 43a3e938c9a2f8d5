// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// Counters is a namespace of replicated counters. Concurrent increments never conflict.
type Counters struct {
	bucket *Bucket
}

// Counters returns a handle for the typed bucket "$redis.NAME", which has its own permissions.
func (c *Client) Counters(name string) *Counters {
	return &Counters{c.Bucket("$redis." + name)}
}

// Add changes a counter and returns its total. Only the options W, PW, Strict and Answered apply.
func (c *Counters) Add(ctx context.Context, key string, amount int64,
	options *WriteOptions) (int64, error) {
	req, err := options.request(http.MethodPost, c.bucket.path(key), nil)
	if err != nil {
		return 0, err
	}
	return c.bucket.client.add(ctx, req, amount)
}

func (c *Client) add(ctx context.Context, req request, amount int64) (int64, error) {
	req.query.Set("add", strconv.FormatInt(amount, 10))
	res, err := c.do(ctx, req)
	if err != nil {
		return 0, err
	}
	total, err := strconv.ParseInt(strings.TrimSpace(string(res.body)), 10, 64)
	if err != nil {
		return 0, malformed(res.body, true)
	}
	return total, nil
}

// Get returns a counter's total, which is 0 for a missing one. It fails with [ErrUnavailable] if no
// owner answers, because fallback nodes know only the latest increments.
func (c *Counters) Get(ctx context.Context, key string, options *ReadOptions) (int64, error) {
	entry, err := c.bucket.Get(ctx, key, options)
	switch {
	case err != nil:
		return 0, err
	case entry.FallbackOnly:
		return 0, errNoOwner
	case len(entry.Values) == 0:
		return 0, nil
	}
	total, err := strconv.ParseInt(string(entry.Values[0]), 10, 64)
	if err != nil {
		return 0, &Error{Code: "KIND", Message: fmt.Sprintf("%q is not a counter", key)}
	}
	return total, nil
}

// Delete removes a counter.
func (c *Counters) Delete(ctx context.Context, key string, options *WriteOptions) error {
	return c.bucket.Delete(ctx, key, options)
}
