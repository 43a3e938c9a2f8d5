// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
)

// Bucket is a namespace of keys. Keys and values may contain any bytes.
type Bucket struct {
	client *Client
	name   string // percent-encoded
}

// Bucket returns a handle. Buckets need not be created.
func (c *Client) Bucket(name string) *Bucket {
	return &Bucket{c, url.PathEscape(name)}
}

func (b *Bucket) path(key string) string {
	return "/kv/" + b.name + "/" + url.PathEscape(key)
}

// Get reads a key. A missing key is not an error: its entry has no values. If fallback nodes
// alone answer and have no value, Get fails with [ErrUnavailable], unless PR is "0".
func (b *Bucket) Get(ctx context.Context, key string, options *ReadOptions) (*Entry, error) {
	entry, _, err := b.get(ctx, key, options)
	if err == nil && entry.FallbackOnly && len(entry.Values) == 0 &&
		(options == nil || options.PR != "0") {
		return nil, errNoOwner
	}
	return entry, err
}

// get also returns the node that answered.
func (b *Bucket) get(ctx context.Context, key string, options *ReadOptions) (*Entry, *node, error) {
	return b.client.read(ctx, options.request(b.path(key)))
}

func (c *Client) read(ctx context.Context, req request) (*Entry, *node, error) {
	req.isKeyRead = true
	res, err := c.do(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	if res.body == nil && res.isFallbackOnly() {
		seen := CausalContext(res.header.Get("Quorate-Context"))
		return &Entry{Context: seen, FallbackOnly: true, Answered: res.replicas()}, res.node, nil
	}
	entry, err := parseEntry(res.body, res.replicas())
	return entry, res.node, err
}

// Put writes a value, and returns the context with which a later write can replace it.
func (b *Bucket) Put(ctx context.Context, key string, value []byte,
	options *WriteOptions) (CausalContext, error) {
	req, err := options.request(http.MethodPut, b.path(key), value)
	if err != nil {
		return "", err
	}
	res, err := b.client.do(ctx, req)
	if err != nil {
		return "", err
	}
	return CausalContext(res.header.Get("Quorate-Context")), nil
}

// Delete removes the values that options.Context covers or, without a context, all of them.
func (b *Bucket) Delete(ctx context.Context, key string, options *WriteOptions) error {
	req, err := options.request(http.MethodDelete, b.path(key), nil)
	if err == nil {
		_, err = b.client.do(ctx, req)
	}
	return err
}

// ListOptions may be nil, which selects the defaults.
type ListOptions struct {
	Prefix   string // only keys that begin with it
	After    string // only keys that sort after it
	PageSize int    // keys per request, at most 1024, which is the default
	R        Level  // owners of every shard that must answer; a quorum by default
}

// Keys calls visit for each key in byte order, until visit returns false. A listing asks every
// node, and is not a snapshot.
func (b *Bucket) Keys(ctx context.Context, options *ListOptions, visit func(key string) bool) error {
	if options == nil {
		options = &ListOptions{}
	}
	req := (&ReadOptions{R: options.R}).request("/keys/" + b.name)
	req.extraWaits = 2 // The node may wait for a silent member, and then read disputed keys.
	req.query.Set("prefix", options.Prefix)
	if options.PageSize != 0 {
		req.query.Set("limit", strconv.Itoa(options.PageSize))
	}
	for after := options.After; ; {
		req.query.Set("after", after)
		res, err := b.client.do(ctx, req)
		if err != nil {
			return err
		}
		if after, err = visitPage(res.body, visit); after == "" {
			return err
		}
	}
}

// visitPage returns the key after which the listing continues, or "" if it ends.
func visitPage(body []byte, visit func(key string) bool) (string, error) {
	var page struct {
		Keys []struct {
			Key      string
			Encoding string `json:"key_encoding"`
		}
		After    string
		Encoding string `json:"after_encoding"`
	}
	if json.Unmarshal(body, &page) != nil || page.Keys == nil {
		return "", malformed(body, false)
	}
	for _, item := range page.Keys {
		if key, err := decode(item.Key, item.Encoding); err != nil || !visit(key) {
			return "", err
		}
	}
	return decode(page.After, page.Encoding)
}
