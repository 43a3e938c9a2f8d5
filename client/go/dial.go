// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const addressDelay = 250 * time.Millisecond // before the next address is tried as well (RFC 8305)

// stagger starts the work for each item when an earlier one has ended, or after the delay, until
// accept returns true for a result.
func stagger[I, R any](items []I, delay time.Duration, work func(I) R, accept func(R) bool) {
	results := make(chan R, len(items))
	for started, ended := 0, 0; ended < len(items); {
		var next <-chan time.Time
		if started < len(items) {
			go func(item I) { results <- work(item) }(items[started])
			started, next = started+1, time.After(delay)
		}
		select {
		case <-next:
		case result := <-results:
			if ended++; accept(result) {
				return
			}
		}
	}
}

// dialer connects even if a name server or some addresses of a name are down. A net.Dialer would
// discard a late lookup, and spend the whole default timeout on the first address.
type dialer struct {
	timeout time.Duration
	known   sync.Map // the latest addresses of each host
}

// resolve uses the previous addresses if the lookup takes half of the timeout.
func (d *dialer) resolve(ctx context.Context, host string) ([]net.IPAddr, error) {
	ended := make(chan error, 1)
	go func() {
		addresses, err := net.DefaultResolver.LookupIPAddr(context.Background(), host)
		if err == nil {
			d.known.Store(host, addresses)
		}
		ended <- err
	}()
	for {
		select {
		case <-time.After(d.timeout / 2):
		case <-ctx.Done():
			return nil, fmt.Errorf("the name lookup has not finished: %w", ctx.Err())
		case err := <-ended:
			if err != nil {
				return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
			}
		}
		if addresses, ok := d.known.Load(host); ok {
			return addresses.([]net.IPAddr), nil
		}
	}
}

func (d *dialer) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(address)
	addresses, err := d.resolve(ctx, host)
	var isConnected atomic.Bool
	stagger(addresses, addressDelay, func(ip net.IPAddr) error {
		own, err := new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(ip.String(), port))
		if err != nil {
			return err
		}
		if isConnected.Swap(true) {
			own.Close()
			return net.ErrClosed
		}
		conn = own
		return nil
	}, func(result error) bool {
		err = result
		return err == nil
	})
	return conn, err
}
