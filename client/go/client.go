// SPDX-License-Identifier: Apache-2.0

// Package quorate is a client for the HTTP API of quorate, a Dynamo-style key-value store.
//
// A client sends its requests to one node, and moves on to the next when that node fails. It
// repeats reads, and writes that certainly had no effect. It never repeats a write that may have
// taken effect: that write's error matches [ErrUnknownOutcome].
package quorate

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

const (
	defaultTimeout = 2 * time.Second
	maxTimeout     = time.Minute
	replyGrace     = time.Second // lets a node report its own timeout, which says more than ours
)

// Config describes how to reach a cluster. Only Endpoints is required.
type Config struct {
	// Endpoints are the HTTP addresses of some nodes, as HOST:PORT or as http or https URLs.
	// The client tries them in this order, so shuffle them to spread many clients.
	Endpoints []string
	// TLS makes the client use HTTPS. A client certificate in it identifies the user.
	TLS *tls.Config
	// User and Password authenticate every request.
	User, Password string
	// Token is the bearer token of an API key, in place of User and Password.
	Token string
	// Timeout is how long one node may take for a request: 2 s by default, and at most a minute.
	// A call gives up once it has tried every node and this time has passed. Use the call's
	// context to limit its total time.
	Timeout time.Duration
}

// Client is safe for concurrent use.
type Client struct {
	config    Config
	nodes     []string     // base URLs
	preferred atomic.Int32 // an index of nodes
	transport *http.Transport
}

// New checks the configuration. It does not connect yet.
func New(config Config) (*Client, error) {
	if config.Timeout == 0 {
		config.Timeout = defaultTimeout
	}
	switch {
	case len(config.Endpoints) == 0:
		return nil, invalid("give at least one endpoint")
	case config.Timeout < 0 || config.Timeout > maxTimeout:
		return nil, invalid("the timeout must be positive and at most a minute")
	case config.Token != "" && config.User != "":
		return nil, invalid("give either a user or a token")
	}
	// With its own dialer, a transport speaks only HTTP/1.1. It then resends only GET requests,
	// and requests of which it has not written a byte.
	client := &Client{config: config, transport: &http.Transport{
		DialContext:         (&net.Dialer{Timeout: config.Timeout}).DialContext,
		TLSClientConfig:     config.TLS.Clone(),
		TLSHandshakeTimeout: config.Timeout,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     30 * time.Second,
	}}
	for i, endpoint := range config.Endpoints {
		base, ok := baseURL(endpoint, config.TLS != nil)
		if !ok { // The endpoint is not quoted, because it may contain a password.
			return nil, invalid("endpoint %d must be HOST:PORT, https://HOST:PORT or, "+
				"without TLS, http://HOST:PORT", i+1)
		}
		client.nodes = append(client.nodes, base)
	}
	return client, nil
}

func baseURL(endpoint string, secure bool) (base string, ok bool) {
	scheme := "http"
	if secure {
		scheme = "https"
	}
	base = strings.TrimSuffix(endpoint, "/")
	if _, port, err := net.SplitHostPort(base); err == nil && !strings.HasPrefix(port, "//") {
		base = scheme + "://" + base
	}
	parsed, err := url.Parse(base)
	return base, err == nil && parsed.Hostname() != "" &&
		(base == scheme+"://"+parsed.Host || base == "https://"+parsed.Host)
}

// Close closes the idle connections.
func (c *Client) Close() {
	c.transport.CloseIdleConnections()
}

type request struct {
	method     string
	path       string // percent-encoded
	query      url.Values
	header     http.Header
	body       []byte
	extraWaits int // how many more times the node may wait for the whole timeout
}

type response struct {
	header http.Header
	body   []byte
}

// do sends the request to one node after another, for as long as that is safe and may help.
func (c *Client) do(ctx context.Context, req request) (*response, error) {
	var reported *Error
	giveUp := time.Now().Add(c.config.Timeout)
	count := int32(len(c.nodes))
	for round := 0; ; round++ {
		first := c.preferred.Load()
		for i := int32(0); i < count; i++ {
			if err := ctx.Err(); err != nil {
				return nil, interrupted(err, reported)
			}
			node := (first + i) % count
			res, failure := c.attempt(ctx, c.nodes[node], req)
			if failure == nil {
				return res, nil
			}
			if !failure.transient() {
				return nil, failure
			}
			c.preferred.CompareAndSwap(node, (node+1)%count)
			if failure.Unknown || errors.Is(failure, ctx.Err()) {
				return nil, failure
			}
			if reported == nil || failure.Code != "CONNECT" { // A node's reason says more.
				reported = failure
			}
		}
		if time.Now().After(giveUp) {
			return nil, reported
		}
		backOff(ctx, round)
	}
}

// attempt bypasses http.Client, which would send a write again after a redirect.
func (c *Client) attempt(ctx context.Context, node string, req request) (*response, *Error) {
	timeout := c.config.Timeout
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < timeout {
		timeout = time.Until(deadline)
	}
	req.query.Set("timeout", milliseconds(timeout))
	ctx, cancel := context.WithTimeout(ctx, timeout*time.Duration(1+req.extraWaits)+replyGrace)
	defer cancel()

	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	target := node + req.path + "?" + req.query.Encode()
	out, err := http.NewRequestWithContext(ctx, req.method, target, bytes.NewReader(req.body))
	if err != nil {
		return nil, invalid("%v", err)
	}
	c.setHeaders(out, req.header)

	var body []byte
	in, err := c.transport.RoundTrip(out)
	if err == nil {
		defer in.Body.Close()
		body, err = io.ReadAll(in.Body)
	}
	writes := req.method != http.MethodGet
	switch {
	case err != nil:
		return nil, transportError(ctx, node, err, connected.Load(), writes)
	case !succeeded(req.method, in):
		return nil, responseError(node, in.Status, body, writes)
	}
	return &response{in.Header, body}, nil
}

func (c *Client) setHeaders(out *http.Request, header http.Header) {
	for name, values := range header {
		out.Header[name] = values
	}
	out.Header.Set("Accept", "application/json")
	if c.config.Token != "" {
		out.Header.Set("Authorization", "Bearer "+c.config.Token)
	} else if c.config.User != "" {
		out.SetBasicAuth(c.config.User, c.config.Password)
	}
}

func succeeded(method string, in *http.Response) bool {
	switch status := in.StatusCode; method {
	case http.MethodGet: // Siblings and a missing key are results. Errors come as plain text.
		return in.Header.Get("Content-Type") == "application/json" && (status == http.StatusOK ||
			status == http.StatusMultipleChoices || status == http.StatusNotFound)
	case http.MethodPost:
		return status == http.StatusOK
	default:
		return status == http.StatusNoContent
	}
}

// backOff sleeps for a random time that grows with the attempts, or until the context ends.
func backOff(ctx context.Context, attempt int) {
	if attempt > 5 {
		attempt = 5
	}
	timer := time.NewTimer(time.Duration(rand.Int63n(int64(10*time.Millisecond) << attempt)))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

func milliseconds(duration time.Duration) string {
	if duration < time.Millisecond {
		return "1ms"
	}
	return fmt.Sprintf("%dms", duration.Milliseconds())
}
