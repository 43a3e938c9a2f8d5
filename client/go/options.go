// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Level says how many replicas a request waits for: one of the constants, or a number such as "2".
// The zero value selects the bucket's default.
type Level string

const (
	One    Level = "one"
	Quorum Level = "quorum"
	All    Level = "all"
	Local  Level = "local" // a majority of the replicas in the node's region
	Each   Level = "each"  // writes only: a majority in every region
)

// CausalContext identifies the values of a key that a client has seen. It is opaque text, which
// may be stored or passed to another process.
type CausalContext string

// Condition makes a write linearizable, provided that every write of the key has a condition.
type Condition int

const (
	Absent    Condition = iota + 1 // The key has no value.
	Present                        // The key has a value.
	Unchanged                      // The key has not been written since WriteOptions.Context.
)

// ReadOptions may be nil, which selects the defaults.
type ReadOptions struct {
	R      Level // replicas that must answer
	PR     Level // how many of them must be owners, as opposed to fallback nodes
	Strict bool  // use no fallback nodes
	Latest bool  // ask the shard's leader, which knows every acknowledged conditional write
}

// WriteOptions may be nil, which selects the defaults.
type WriteOptions struct {
	W       Level         // replicas that must store the write
	PW      Level         // how many of them must be owners
	Strict  bool          // use no fallback nodes
	Context CausalContext // the values to replace; without it, a put adds a sibling
	If      Condition     // if it is false, the write fails with ErrPrecondition
	TTL     time.Duration // of a put, at least 1 ms; 0 selects the bucket's default
	// Overwrite makes a put without a context replace the values that its coordinator has.
	Overwrite bool
	// Answered, unless it is nil, receives the counts of a successful write.
	Answered *Replicas
}

func levelQuery(name string, all, owners Level, strict bool) url.Values {
	query := url.Values{}
	if all != "" {
		query.Set(name, string(all))
	}
	if owners != "" {
		query.Set("p"+name, string(owners))
	}
	if strict {
		query.Set("strict", "true")
	}
	return query
}

func (o *ReadOptions) request(path string) request {
	if o == nil {
		o = &ReadOptions{}
	}
	query := levelQuery("r", o.R, o.PR, o.Strict)
	if o.Latest {
		query.Set("latest", "true")
	}
	return request{method: http.MethodGet, path: path, query: query}
}

// request leaves it to the node to refuse options that contradict each other or the method.
func (o *WriteOptions) request(method, path string, value []byte) (request, error) {
	if o == nil {
		o = &WriteOptions{}
	}
	query, header := levelQuery("w", o.W, o.PW, o.Strict), http.Header{}
	if o.TTL != 0 && o.TTL < time.Millisecond {
		return request{}, invalid("the TTL %v is below 1ms; give a unit, as in 600*time.Second", o.TTL)
	}
	if o.TTL > 0 {
		query.Set("ttl", milliseconds(o.TTL))
	}
	if o.Overwrite {
		query.Set("blind", "overwrite")
	}
	seen := url.PathEscape(string(o.Context)) // changes only text that is no context
	switch o.If {
	case 0:
	case Absent:
		header.Set("If-None-Match", "*")
	case Present:
		header.Set("If-Match", "*")
	case Unchanged:
		if seen == "" {
			return request{}, invalid("the condition Unchanged needs a context")
		}
		header.Set("If-Match", strconv.Quote(seen))
	default:
		return request{}, invalid("%d is not a condition", o.If)
	}
	if seen != "" && o.If != Unchanged {
		header.Set("Quorate-Context", seen)
	}
	// The transport may still read the body after a failed call has returned, so it gets a copy.
	body := append([]byte(nil), value...)
	return request{method: method, path: path, query: query, header: header, body: body,
		answered: o.Answered}, nil
}
