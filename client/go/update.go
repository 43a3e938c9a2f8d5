// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"errors"
	"net/http"
	"strconv"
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
}

// Update reads a key, passes its value to change, and replaces what it has read with the result,
// which it also returns. The old value is nil if the key is missing.
//
// If other writers get ahead, Update calls change again, up to 100 times. An error from change or
// Merge ends the update without a write, and is returned as it is.
func (b *Bucket) Update(ctx context.Context, key string, options *UpdateOptions,
	change func(old []byte) ([]byte, error)) ([]byte, error) {
	if options == nil {
		options = &UpdateOptions{}
	}
	read := &ReadOptions{R: options.R, Strict: options.Strict, Latest: options.Conditional}
	for attempt := 1; ; attempt++ {
		entry, err := b.Get(ctx, key, read)
		if err != nil {
			return nil, err
		}
		old, err := options.resolve(entry)
		if err != nil {
			return nil, err
		}
		value, err := change(old)
		if err != nil {
			return nil, err
		}
		if err = b.replace(ctx, key, entry, value, options); err == nil {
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

func (o *UpdateOptions) resolve(entry *Entry) ([]byte, error) {
	switch {
	case entry.FallbackOnly && o.Merge == nil: // The write would become a sibling.
		return nil, errNoOwner
	case len(entry.Values) == 0:
		return nil, nil
	case len(entry.Values) > 1 && o.Merge != nil:
		return o.Merge(entry.Values)
	}
	return entry.Value()
}

// replace writes a value that supersedes exactly the values of the entry.
func (b *Bucket) replace(ctx context.Context, key string, entry *Entry, value []byte,
	options *UpdateOptions) error {
	found := len(entry.Values) > 0
	write := WriteOptions{W: options.W, Strict: options.Strict, TTL: options.TTL,
		Context: entry.Context}
	if options.Conditional && found {
		write.If = Unchanged
	} else if options.Conditional {
		write.If, write.Context = Absent, ""
	}
	req, err := write.request(http.MethodPut, b.path(key), value)
	if err != nil {
		return err
	}
	if entry.Context == "" && !options.Conditional {
		req.query.Set("blind", "siblings")
	}
	if found && options.TTL == 0 {
		var expires int64
		if !entry.Expires.IsZero() {
			expires = entry.Expires.UnixMilli()
		}
		req.query.Set("expires_ms", strconv.FormatInt(expires, 10))
	}
	_, err = b.client.do(ctx, req)
	return err
}
