// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"time"
)

const reloadInterval = time.Second // between checks of the files in Config.Secrets

// transport holds the connections that were made with one TLS configuration.
type transport struct {
	*http.Transport
	expiry time.Time // of the client certificate, if there is one
}

// With its own dialer, a transport speaks only HTTP/1.1. It then resends only GET requests,
// and requests of which it has not written a byte.
func (c *Client) newTransport(config *tls.Config) *transport {
	return &transport{&http.Transport{
		DialContext:         c.dialer.dial,
		TLSClientConfig:     config.Clone(),
		TLSHandshakeTimeout: c.config.Timeout,
		MaxIdleConnsPerHost: c.config.MaxConnections,
		MaxConnsPerHost:     c.config.MaxConnections + 1, // one for a probe
		IdleConnTimeout:     30 * time.Second,
	}, certificateExpiry(config)}
}

// reloadSecrets follows renewed files. It keeps the working ones while a file is missing or invalid.
func (c *Client) reloadSecrets() {
	if c.config.Secrets == "" || !c.reloading.TryLock() {
		return
	}
	time.AfterFunc(reloadInterval, c.reloading.Unlock)
	old := c.transport.Load().TLSClientConfig
	config, err := loadSecrets(c.config.Secrets)
	if err == nil && len(config.Certificates) >= len(old.Certificates) &&
		!(config.RootCAs.Equal(old.RootCAs) && reflect.DeepEqual(chainOf(config), chainOf(old))) {
		c.transport.Swap(c.newTransport(config)).CloseIdleConnections()
	}
}

func chainOf(config *tls.Config) [][]byte {
	if config == nil || len(config.Certificates) == 0 {
		return nil
	}
	return config.Certificates[0].Certificate
}

func loadSecrets(directory string) (*tls.Config, error) {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	authority, err := os.ReadFile(filepath.Join(directory, "ca.crt"))
	if err != nil {
		return nil, err
	}
	if !config.RootCAs.AppendCertsFromPEM(authority) {
		return nil, errors.New("ca.crt holds no certificate")
	}
	path := filepath.Join(directory, "admin.pem")
	certificate, err := tls.LoadX509KeyPair(path, path)
	if errors.Is(err, os.ErrNotExist) {
		return config, nil
	}
	config.Certificates = []tls.Certificate{certificate}
	return config, err
}

func certificateExpiry(config *tls.Config) time.Time {
	if chain := chainOf(config); len(chain) > 0 {
		if leaf, err := x509.ParseCertificate(chain[0]); err == nil {
			return leaf.NotAfter
		}
	}
	return time.Time{}
}
