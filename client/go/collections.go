// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"sync"
)

// Sets is a namespace of replicated sets. An addition wins over a concurrent removal.
// Reads fail with [ErrUnavailable] if only fallback nodes answer.
type Sets struct{ collections }

// Hashes is a namespace of replicated hashes. Writes of different fields never conflict.
// Reads fail with [ErrUnavailable] if only fallback nodes answer.
type Hashes struct{ collections }

type collections struct {
	client *Client
	prefix string // of the paths
	param  string // names a member or field
}

// Sets returns a handle for the typed bucket "$redis.NAME".
func (c *Client) Sets(name string) *Sets {
	return &Sets{collections{c, "/sets/" + url.PathEscape(name) + "/", "member"}}
}

// Hashes returns a handle for the typed bucket "$redis.NAME".
func (c *Client) Hashes(name string) *Hashes {
	return &Hashes{collections{c, "/hashes/" + url.PathEscape(name) + "/", "field"}}
}

// RangeOptions may be nil, which selects all members or fields in no particular order.
type RangeOptions struct {
	Ordered  bool   // in byte order, from owners only; From, To and Reverse imply it
	From, To string // the inclusive lower and the exclusive upper bound; "" is no bound
	Reverse  bool
	PageSize int   // items per request, at most 1024
	R, PR    Level // as in ReadOptions
	Strict   bool
}

// Add adds a member, and reports whether it is new.
func (s *Sets) Add(ctx context.Context, key, member string, options *WriteOptions) (bool, error) {
	return s.write(ctx, http.MethodPut, key, member, nil, options)
}

// Has reports whether the set contains the member.
func (s *Sets) Has(ctx context.Context, key, member string, options *ReadOptions) (bool, error) {
	_, err := s.read(ctx, key, member, options)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// Members calls visit for each member, until visit returns false. It is not a snapshot.
func (s *Sets) Members(ctx context.Context, key string, options *RangeOptions,
	visit func(member string) bool) error {
	return s.list(ctx, key, options, func(name string, _ []byte) bool { return visit(name) })
}

// Put writes a field, and reports whether it is new.
func (h *Hashes) Put(ctx context.Context, key, field string, value []byte,
	options *WriteOptions) (bool, error) {
	return h.write(ctx, http.MethodPut, key, field, value, options)
}

// Get returns a field's value, or [ErrNotFound].
func (h *Hashes) Get(ctx context.Context, key, field string, options *ReadOptions) ([]byte, error) {
	return h.read(ctx, key, field, options)
}

// Add changes a field that is a counter, and returns its total.
func (h *Hashes) Add(ctx context.Context, key, field string, amount int64,
	options *WriteOptions) (int64, error) {
	req, err := options.request(http.MethodPost, h.prefix+url.PathEscape(key), nil)
	if err != nil {
		return 0, err
	}
	req.query.Set(h.param, field)
	return h.client.add(ctx, req, amount)
}

// Fields calls visit for each field, until visit returns false. It is not a snapshot.
func (h *Hashes) Fields(ctx context.Context, key string, options *RangeOptions,
	visit func(field string, value []byte) bool) error {
	return h.list(ctx, key, options, visit)
}

// Remove removes a member or field, and reports whether it existed.
func (c collections) Remove(ctx context.Context, key, name string,
	options *WriteOptions) (bool, error) {
	return c.write(ctx, http.MethodDelete, key, name, nil, options)
}

// Delete removes all members or fields, several at a time. If it fails after removing some, the
// error matches [ErrUnknownOutcome], and the call can be repeated. Strict and a W of All also apply
// to the listing.
func (c collections) Delete(ctx context.Context, key string, options *WriteOptions) error {
	var (
		running     sync.WaitGroup
		mutex       sync.Mutex // guards the next two
		removeErr   error
		mayHaveDone bool
	)
	// Half of the client's connections stay free for other calls.
	slots := make(chan struct{}, (c.client.config.MaxConnections+1)/2)
	remove := func(name string) {
		defer running.Done()
		_, err := c.Remove(ctx, key, name, options)
		mutex.Lock()
		defer mutex.Unlock()
		mayHaveDone = mayHaveDone || err == nil || errors.Is(err, ErrUnknownOutcome)
		if removeErr == nil {
			removeErr = err
		}
		<-slots
	}
	listing := RangeOptions{}
	if options != nil {
		listing.Strict = options.Strict
		if options.W == All {
			listing.R = All
		}
	}
	err := c.list(ctx, key, &listing, func(name string, _ []byte) bool {
		slots <- struct{}{}
		mutex.Lock()
		defer mutex.Unlock()
		if removeErr == nil {
			running.Add(1)
			go remove(name)
		}
		return removeErr == nil
	})
	running.Wait()
	if err == nil {
		err = removeErr
	}
	var failure *Error
	if mayHaveDone && errors.As(err, &failure) {
		partial := *failure
		partial.Unknown = true
		return &partial
	}
	return err
}

// write reports whether it has added or removed a name.
func (c collections) write(ctx context.Context, method, key, name string, value []byte,
	options *WriteOptions) (bool, error) {
	req, err := options.request(method, c.prefix+url.PathEscape(key), value)
	if err != nil {
		return false, err
	}
	req.query.Set(c.param, name)
	res, err := c.client.do(ctx, req)
	if err != nil {
		return false, err
	}
	return (res.header.Get("Quorate-Existed") == "true") == (method == http.MethodDelete), nil
}

func (c collections) read(ctx context.Context, key, name string,
	options *ReadOptions) ([]byte, error) {
	req := options.request(c.prefix + url.PathEscape(key))
	req.query.Set(c.param, name)
	entry, _, err := c.client.read(ctx, req)
	if err != nil {
		return nil, err
	}
	if entry.FallbackOnly { // A counter would lack its earlier increments.
		return nil, errNoOwner
	}
	return entry.Value()
}

func (o *RangeOptions) request(path string) request {
	if o == nil {
		o = &RangeOptions{}
	}
	req := (&ReadOptions{R: o.R, PR: o.PR, Strict: o.Strict}).request(path)
	req.isKeyRead = true
	if o.Ordered || o.Reverse || o.From != "" || o.To != "" {
		req.query.Set("from", o.From)
		req.query.Set("to", o.To)
		req.query.Set("reverse", strconv.FormatBool(o.Reverse))
	}
	if o.PageSize != 0 {
		req.query.Set("limit", strconv.Itoa(o.PageSize))
	}
	return req
}

func (c collections) list(ctx context.Context, key string, options *RangeOptions,
	visit func(name string, value []byte) bool) error {
	for after, more := "", true; more; {
		// Each page gets a new request, because a hedge may still be reading the last one.
		req := options.request(c.prefix + url.PathEscape(key))
		req.query.Set("after", after)
		res, err := c.client.do(ctx, req)
		if err != nil {
			return err
		}
		if res.isFallbackOnly() {
			return errNoOwner
		}
		var page struct {
			Items []struct {
				Name, Value, Encoding string
				NameEncoding          string `json:"name_encoding"`
			}
			More  bool
			After string
		}
		if json.Unmarshal(res.body, &page) != nil || page.Items == nil {
			return malformed(res.body, false)
		}
		for _, item := range page.Items {
			name, err := decode(item.Name, item.NameEncoding)
			if err != nil {
				return err
			}
			value, err := decode(item.Value, item.Encoding)
			if err != nil || !visit(name, []byte(value)) {
				return err
			}
		}
		after, more = page.After, page.More
	}
	return nil
}
