// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"sort"
	"time"
)

// Entry is the result of a read.
type Entry struct {
	// Values are the key's distinct values in byte order: none, one, or the siblings that
	// concurrent writes have left.
	Values [][]byte
	// Context lets a write replace all of these values.
	Context CausalContext
	// Expires is when the last value expires. The zero time means never.
	Expires time.Time
	// FallbackOnly reports that no owner of the key answered, so stored values may be missing.
	FallbackOnly bool
	// Answered counts the owners and fallback nodes that answered.
	Answered Replicas
}

// Value returns the only value. It fails with [ErrConflict] if there are several. If there is none,
// it fails with [ErrNotFound], or with [ErrUnavailable] if no owner answered.
func (e *Entry) Value() ([]byte, error) {
	switch {
	case len(e.Values) == 1:
		return e.Values[0], nil
	case len(e.Values) > 1:
		return nil, ErrConflict
	case e.FallbackOnly:
		return nil, errNoOwner
	}
	return nil, ErrNotFound
}

func parseEntry(body []byte, answered Replicas) (*Entry, error) {
	var reply struct {
		Values []struct {
			Value, Encoding string
			ExpiresMs       int64 `json:"expires_ms"`
		}
		Context      CausalContext
		FallbackOnly bool `json:"fallback_only"`
	}
	if json.Unmarshal(body, &reply) != nil || reply.Values == nil {
		return nil, malformed(body, false)
	}
	entry := &Entry{Context: reply.Context, FallbackOnly: reply.FallbackOnly, Answered: answered}
	seen, permanent := map[string]bool{}, false
	for _, version := range reply.Values {
		value, err := decode(version.Value, version.Encoding)
		if err != nil {
			return nil, err
		}
		if !seen[value] {
			seen[value] = true
			entry.Values = append(entry.Values, []byte(value))
		}
		permanent = permanent || version.ExpiresMs == 0
		if expires := time.UnixMilli(version.ExpiresMs); expires.After(entry.Expires) {
			entry.Expires = expires
		}
	}
	if permanent {
		entry.Expires = time.Time{}
	}
	sort.Slice(entry.Values, func(i, j int) bool {
		return bytes.Compare(entry.Values[i], entry.Values[j]) < 0
	})
	return entry, nil
}

// decode returns the bytes of a key or value, which JSON carries in base64 unless they are UTF-8.
func decode(text, encoding string) (string, error) {
	if encoding != "base64" {
		return text, nil
	}
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return "", malformed([]byte(text), false)
	}
	return string(raw), nil
}
