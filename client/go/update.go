// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const maxUpdateAttempts = 100

// UpdateOptions may be nil, which selects the defaults.
type UpdateOptions struct {
	// Merge combines siblings into one value. Without it, an update fails with ErrConflict if the
	// key has siblings, and with ErrUnavailable if no owner of the key answers.
	Merge func(siblings [][]byte) ([]byte, error)
	// Conditional uses compare-and-set, so concurrent updates take effect one after another.
	// Otherwise they leave siblings, which the next update merges.
	Conditional bool
	R, W        Level
	Strict      bool
	TTL         time.Duration // 0 keeps the expiry of the old value
	// If no owner of the key answers, an update succeeds only with Merge, and only in a bucket that
	// keeps siblings. It then calls OnFallback, if that is set, before change, which does not see
	// the owners' values. The result becomes their sibling.
	OnFallback func()
}

// Update reads a key, passes its value to change, and replaces what it has read with the result,
// which it also returns. The old value is nil if the key is missing.
//
// If other writers get ahead, Update calls change again, up to 100 times. An error from change or
// Merge ends the update without a write, and is returned as it is. If either returns nil for a key
// that has a value, Update fails with [ErrInvalid]; an empty value is []byte{}.
func (b *Bucket) Update(ctx context.Context, key string, options *UpdateOptions,
	change func(old []byte) ([]byte, error)) ([]byte, error) {
	if options == nil {
		options = &UpdateOptions{}
	}
	read := &ReadOptions{R: options.R, Strict: options.Strict, Latest: options.Conditional}
	for attempt := 1; ; attempt++ {
		entry, source, err := b.get(ctx, key, read)
		if err == nil && entry.FallbackOnly {
			err = b.checkFallback(ctx, source, options)
		}
		if err != nil {
			return nil, err
		}
		old, err := options.resolve(entry)
		if err != nil {
			return nil, err
		}
		value, err := change(old)
		if err == nil {
			err = refuseNil("change", value, len(old) > 0)
		}
		if err != nil {
			return nil, err
		}
		req, err := options.replacement(b.path(key), entry, value)
		if err != nil {
			return nil, err
		}
		req.first = source // In a partition, the write must go to the side that was read.
		if _, err = b.client.do(ctx, req); err == nil {
			return value, nil
		}
		overtaken := errors.Is(err, errTooManySiblings) ||
			options.Conditional && errors.Is(err, ErrPrecondition)
		if !overtaken || attempt == maxUpdateAttempts {
			return nil, err
		}
		backOff(ctx, attempt)
	}
}

// checkFallback allows a write after a read that no owner answered, but only if the write becomes
// a sibling of the values that the owners hold.
func (b *Bucket) checkFallback(ctx context.Context, source *node, options *UpdateOptions) error {
	if options.Merge == nil || strings.HasPrefix(b.name, "$") {
		return errNoOwner
	}
	req := (&ReadOptions{}).request("/buckets/" + b.name)
	req.first = source
	res, err := b.client.do(ctx, req)
	var properties struct{ Conflict string }
	if err != nil || json.Unmarshal(res.body, &properties) != nil || properties.Conflict != "siblings" {
		return errNoOwner
	}
	if options.OnFallback != nil {
		options.OnFallback()
	}
	return nil
}

// refuseNil catches a callback that means "no change" by nil, which would erase the value.
func refuseNil(callback string, result []byte, hasValue bool) error {
	if result == nil && hasValue {
		return invalid("%s returned nil; return []byte{} for an empty value, or an error to write nothing",
			callback)
	}
	return nil
}

func (o *UpdateOptions) resolve(entry *Entry) ([]byte, error) {
	switch {
	case len(entry.Values) == 0:
		return nil, nil
	case len(entry.Values) > 1 && o.Merge != nil:
		merged, err := o.Merge(entry.Values)
		if err == nil {
			err = refuseNil("Merge", merged, true)
		}
		return merged, err
	}
	return entry.Value()
}

// replacement returns a put that supersedes exactly the values of the entry.
func (o *UpdateOptions) replacement(path string, entry *Entry, value []byte) (request, error) {
	found := len(entry.Values) > 0
	write := WriteOptions{W: o.W, Strict: o.Strict, TTL: o.TTL,
		Context: entry.Context}
	if o.Conditional && found {
		write.If = Unchanged
	} else if o.Conditional {
		write.If, write.Context = Absent, ""
	}
	req, err := write.request(http.MethodPut, path, value)
	if err != nil {
		return req, err
	}
	if entry.Context == "" && !o.Conditional {
		req.query.Set("blind", "siblings")
	}
	if found && o.TTL == 0 {
		var expires int64
		if !entry.Expires.IsZero() {
			expires = entry.Expires.UnixMilli()
		}
		req.query.Set("expires_ms", strconv.FormatInt(expires, 10))
	}
	return req, nil
}
