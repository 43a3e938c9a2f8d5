// SPDX-License-Identifier: Apache-2.0

// Failover and errors, against servers that fail at a chosen moment.

package quorate

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

var ctx = context.Background()

// expect fails unless err matches want, which may be nil.
func expect(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
}

func open(t *testing.T, config Config) *Client {
	t.Helper()
	client, err := New(config)
	expect(t, err, nil)
	t.Cleanup(client.Close)
	return client
}

func healthy(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodGet:
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"values":[]}`)
	case r.URL.Query().Has("add"):
		io.WriteString(w, "1\n")
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

func failWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }
}

// pair returns a client of a faulty and a healthy server, and the number of requests that arrive.
// The client already has a connection, because net/http resends only on a reused one.
func pair(t *testing.T, faulty http.HandlerFunc, region ...string) (*Client, *atomic.Int32) {
	var requests atomic.Int32
	var endpoints []string
	for _, handler := range []http.HandlerFunc{faulty, healthy} {
		handler := handler
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			w.Header().Set("Quorate-Node-Region", strings.Join(region, ""))
			if r.URL.Path == "/kv/b/warm" {
				healthy(w, r)
				return
			}
			if r.URL.Path == "/readyz" { // A probe must not wait in a handler that hangs.
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			requests.Add(1)
			handler(w, r)
		}))
		t.Cleanup(server.Close)
		endpoints = append(endpoints, server.URL)
	}
	client := open(t, Config{Endpoints: endpoints, Timeout: time.Minute})
	_, err := client.Bucket("b").Get(ctx, "warm", nil)
	expect(t, err, nil)
	return client, &requests
}

var writes = map[string]func(*Client) error{
	"put": func(c *Client) error {
		_, err := c.Bucket("b").Put(ctx, "k", []byte("v"), nil)
		return err
	},
	"delete": func(c *Client) error { return c.Bucket("b").Delete(ctx, "k", nil) },
	"add": func(c *Client) error {
		_, err := c.Counters("b").Add(ctx, "k", 1, nil)
		return err
	},
}

var ambiguousFaults = map[string]http.HandlerFunc{
	"closed":   func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"timeout":  failWith(504, "TIMEOUT 1 of 2 replicas"),
	"proxy":    failWith(503, "upstream reset"),
	"new code": failWith(503, "NOVEL error"),
	"redirect": http.RedirectHandler("/elsewhere", 307).ServeHTTP,
}

func TestUncertainWriteIsSentOnce(t *testing.T) {
	for faultName, fault := range ambiguousFaults {
		for name, write := range writes {
			t.Run(faultName+"/"+name, func(t *testing.T) {
				client, requests := pair(t, fault)
				expect(t, write(client), ErrUnknownOutcome)
				if n := requests.Load(); n != 1 {
					t.Fatalf("the write arrived %d times", n)
				}
				expect(t, write(client), nil) // The next call avoids the faulty node.
			})
		}
	}
}

func TestReadsAndRefusedWritesFailOver(t *testing.T) {
	for _, fault := range ambiguousFaults {
		client, _ := pair(t, fault)
		_, err := client.Bucket("b").Get(ctx, "k", nil)
		expect(t, err, nil)
	}
	for _, write := range writes {
		client, _ := pair(t, failWith(503, "SHUTDOWN use another node"))
		expect(t, write(client), nil)
	}
}

func TestSearchPassesOverloadedNode(t *testing.T) {
	cutOff := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Quorate-Fallback-Only", "true")
		io.WriteString(w, `{"values":[],"fallback_only":true}`)
	}
	var endpoints []string
	for _, handler := range []http.HandlerFunc{cutOff, failWith(503, "OVERLOADED busy"), healthy} {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		endpoints = append(endpoints, server.URL)
	}
	client := open(t, Config{Endpoints: endpoints, Timeout: time.Minute})
	entry, err := client.Bucket("b").Get(ctx, "k", nil)
	expect(t, err, nil)
	equal(t, entry.FallbackOnly, false)
}

func TestRetriesContinueWithoutHoldingASlot(t *testing.T) {
	var refusals atomic.Int32
	var recovered atomic.Bool
	retried := make(chan error)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || recovered.Load() {
			recovered.Store(true)
			healthy(w, r)
			return
		}
		if refusals.Add(1) == 8 {
			retried <- nil
		}
		http.Error(w, "UNAVAILABLE no quorum", 503)
	}))
	t.Cleanup(server.Close)
	client := open(t, Config{Endpoints: []string{server.URL}, Timeout: time.Minute, MaxConnections: 1})
	go func() { retried <- writes["put"](client) }()
	expect(t, <-retried, nil)
	_, err := client.Bucket("b").Get(ctx, "k", nil) // The put succeeds only after this read.
	expect(t, err, nil)
	expect(t, <-retried, nil)
}

func TestReadPassesSilentNode(t *testing.T) {
	client, _ := pair(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "*")
	call, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	_, err := client.Bucket("b").Get(call, "k", nil)
	expect(t, err, nil)
}

func TestSlowNodeIsAvoided(t *testing.T) {
	var requests atomic.Int32
	client, _ := pair(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		w.Header().Set("Quorate-Avoid", "slow")
		healthy(w, r)
	}, "*")
	for _, write := range writes {
		expect(t, write(client), nil)
	}
	equal(t, requests.Load(), 1)
}

func TestSlowNodeYieldsOnlyToItsRegion(t *testing.T) {
	var endpoints []string
	var served [3]atomic.Int32
	for i, region := range []string{"eu", "us", "eu"} {
		i, region := i, region
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if w.Header().Set("Quorate-Node-Region", region); i == 0 {
				w.Header().Set("Quorate-Avoid", "slow")
				time.Sleep(3 * hedgeDelay)
			}
			if r.URL.Path != "/readyz" {
				served[i].Add(1)
			}
			healthy(w, r)
		}))
		t.Cleanup(server.Close)
		endpoints = append(endpoints, server.URL)
	}
	bucket := open(t, Config{Endpoints: endpoints, Timeout: time.Minute}).Bucket("b")
	for i := 0; i < 50; i++ {
		_, err := bucket.Get(ctx, "k", nil)
		expect(t, err, nil)
	}
	equal(t, served[1].Load(), 0)
	equal(t, served[2].Load() > 0, true)
}

func TestLargePutIsCheckedOnlyIfDegraded(t *testing.T) {
	var checks atomic.Int32
	client, _ := pair(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Quorate-Degraded", "true")
		if r.URL.Query().Get("owners") != "check" {
			healthy(w, r)
			return
		}
		checks.Add(1)
		w.Header().Set("Quorate-Owners", "2/2")
		http.Error(w, "UNAVAILABLE nothing was done", 503)
	})
	for _, want := range []int32{0, 1} {
		_, err := client.Bucket("b").Put(ctx, "k", make([]byte, maxResend+1), nil)
		expect(t, err, nil)
		equal(t, checks.Load(), want)
	}
}

func TestCancellation(t *testing.T) {
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	client, requests := pair(t, func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	})
	err := client.Bucket("b").Delete(call, "k", nil)
	expect(t, err, context.Canceled)
	expect(t, err, ErrUnknownOutcome)

	err = client.Bucket("b").Delete(call, "k", nil)
	expect(t, err, context.Canceled)
	if errors.Is(err, ErrUnknownOutcome) || requests.Load() != 1 {
		t.Fatalf("a call that was cancelled in advance gave %v", err)
	}
}

func TestForeignNotFoundIsNoMiss(t *testing.T) {
	client, _ := pair(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, `{"message":"no route"}`)
	})
	_, err := client.Bucket("b").Get(ctx, "k", nil)
	expect(t, err, &Error{Code: "PROTOCOL"})
}

func TestConfig(t *testing.T) {
	for _, endpoint := range []string{"127.0.0.1:1", "[::1]:1", "http://127.0.0.1", "https://[::1]:1/"} {
		open(t, Config{Endpoints: []string{endpoint}})
	}
	for _, endpoint := range []string{"", "127.0.0.1", ":1", "127.0.0.1:x", "ftp://127.0.0.1:1",
		"http://127.0.0.1:1/kv", "http://u:p@127.0.0.1:1", "127.0.0.1:1,127.0.0.1:2"} {
		_, err := New(Config{Endpoints: []string{endpoint}})
		expect(t, err, ErrInvalid)
	}
	_, err := New(Config{Endpoints: []string{"http://127.0.0.1:1"}, TLS: &tls.Config{}})
	expect(t, err, ErrInvalid)
}

func TestDeleteRemovesMembersConcurrently(t *testing.T) {
	var arrived atomic.Int32
	all := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("member") {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"items":[{"name":"a"},{"name":"b"},{"name":"c"}]}`)
			return
		}
		if arrived.Add(1) == 3 {
			close(all)
		}
		select {
		case <-all:
		case <-r.Context().Done():
		}
		if r.URL.Query().Get("member") == "b" {
			http.Error(w, "DENIED no", http.StatusForbidden)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	t.Cleanup(server.Close)
	client := open(t, Config{Endpoints: []string{server.URL}, Timeout: 30 * time.Second})
	err := client.Sets("s").Delete(ctx, "k", nil)
	expect(t, err, ErrDenied)
	expect(t, err, ErrUnknownOutcome)
}
