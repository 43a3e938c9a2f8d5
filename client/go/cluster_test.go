// SPDX-License-Identifier: Apache-2.0

// These tests need the clusters that tests/system/client/client_go_test.sh starts.

package quorate

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
)

func endpoints(t *testing.T, variable string) []string {
	if os.Getenv(variable) == "" {
		t.Skip(variable + " is not set")
	}
	return strings.Split(os.Getenv(variable), ",")
}

func cluster(t *testing.T) *Client {
	return open(t, Config{Endpoints: endpoints(t, "QUORATE_TEST_HTTP"), Timeout: 20 * time.Second})
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v, want %#v", got, want)
	}
}

func put(t *testing.T, bucket *Bucket, key, value string, options *WriteOptions) CausalContext {
	t.Helper()
	written, err := bucket.Put(ctx, key, []byte(value), options)
	expect(t, err, nil)
	return written
}

func holds(t *testing.T, bucket *Bucket, key string, want ...string) *Entry {
	t.Helper()
	entry, err := bucket.Get(ctx, key, &ReadOptions{R: All, Strict: true})
	expect(t, err, nil)
	equal(t, fmt.Sprintf("%q", entry.Values), fmt.Sprintf("%q", want))
	return entry
}

func appendX(old []byte) ([]byte, error) {
	return append(old, 'x'), nil
}

func TestSiblings(t *testing.T) {
	bucket := cluster(t).Bucket(t.Name())
	_, err := holds(t, bucket, "k").Value()
	expect(t, err, ErrNotFound)
	put(t, bucket, "k", "b", nil)
	put(t, bucket, "k", "b", nil)
	holds(t, bucket, "k", "b")
	put(t, bucket, "k", "a", nil)
	entry := holds(t, bucket, "k", "a", "b")
	_, err = entry.Value()
	expect(t, err, ErrConflict)
	put(t, bucket, "k", "c", &WriteOptions{Context: entry.Context, W: All})
	holds(t, bucket, "k", "c")
	put(t, bucket, "k", "", &WriteOptions{Overwrite: true, PW: All})
	holds(t, bucket, "k", "")
	expect(t, bucket.Delete(ctx, "k", nil), nil)
	holds(t, bucket, "k")
}

func TestConditions(t *testing.T) {
	bucket := cluster(t).Bucket(t.Name())
	expect(t, bucket.Delete(ctx, "k", &WriteOptions{If: Present}), ErrPrecondition)
	first := put(t, bucket, "k", "a", &WriteOptions{If: Absent})
	put(t, bucket, "k", "b", &WriteOptions{If: Unchanged, Context: first})
	for options, want := range map[WriteOptions]error{
		{If: Absent}:                    ErrPrecondition,
		{If: Unchanged, Context: first}: ErrPrecondition,
		{If: Unchanged}:                 ErrInvalid,
		{Context: "a\r\nb"}:             ErrInvalid,
		{W: "7"}:                        ErrInvalid,
		{TTL: -1}:                       ErrInvalid,
	} {
		_, err := bucket.Put(ctx, "k", nil, &options)
		expect(t, err, want)
		equal(t, errors.Is(err, ErrUnknownOutcome), false)
	}
	holds(t, bucket, "k", "b")
}

func TestUpdateMergesAndKeepsTheExpiry(t *testing.T) {
	bucket := cluster(t).Bucket(t.Name())
	put(t, bucket, "k", "a", &WriteOptions{TTL: time.Hour})
	put(t, bucket, "k", "b", &WriteOptions{TTL: 2 * time.Hour})
	expires := holds(t, bucket, "k", "a", "b").Expires
	equal(t, time.Until(expires).Round(time.Hour), 2*time.Hour)
	_, err := bucket.Update(ctx, "k", nil, appendX)
	expect(t, err, ErrConflict)
	forget := func([][]byte) ([]byte, error) { return nil, nil }
	_, err = bucket.Update(ctx, "k", &UpdateOptions{Merge: forget}, appendX)
	expect(t, err, ErrInvalid)
	join := func(siblings [][]byte) ([]byte, error) { return bytes.Join(siblings, nil), nil }
	_, err = bucket.Update(ctx, "k", &UpdateOptions{Merge: join}, appendX)
	expect(t, err, nil)
	_, err = bucket.Update(ctx, "k", nil, func([]byte) ([]byte, error) { return nil, os.ErrExist })
	expect(t, err, os.ErrExist)
	_, err = bucket.Update(ctx, "k", nil, func([]byte) ([]byte, error) { return nil, nil })
	expect(t, err, ErrInvalid)
	_, err = bucket.Put(ctx, "k", nil, &WriteOptions{TTL: 600})
	expect(t, err, ErrInvalid)
	equal(t, holds(t, bucket, "k", "abx").Expires, expires)
}

func TestConcurrentUpdatesAndCounters(t *testing.T) {
	const writers = 12
	client := cluster(t)
	bucket, counters := client.Bucket(t.Name()), client.Counters(t.Name())
	results := make(chan error, writers)
	for i := 0; i < writers; i++ {
		go func() {
			_, err := bucket.Update(ctx, "k", &UpdateOptions{Conditional: true}, appendX)
			if err == nil {
				_, err = counters.Add(ctx, "k", -2, nil)
			}
			results <- err
		}()
	}
	for i := 0; i < writers; i++ {
		expect(t, <-results, nil)
	}
	holds(t, bucket, "k", strings.Repeat("x", writers))
	for _, want := range []int64{-2 * writers, 0} {
		total, err := counters.Get(ctx, "k", nil)
		expect(t, err, nil)
		equal(t, total, want)
		expect(t, counters.Delete(ctx, "k", nil), nil)
	}
}

func TestAnyBytesAndListing(t *testing.T) {
	bucket := cluster(t).Bucket("a/b ?")
	keys := []string{"\x00", "..", "a b+c", "a%2F&#?", "a//b", "é", "\xfe", "\xff\r\n"}
	for _, key := range keys {
		put(t, bucket, key, key, nil)
		holds(t, bucket, key, key)
	}
	list := func(options *ListOptions, most int) (found []string) {
		expect(t, bucket.Keys(ctx, options, func(key string) bool {
			found = append(found, key)
			return len(found) < most
		}), nil)
		return found
	}
	equal(t, list(&ListOptions{PageSize: 1}, 99), keys)
	equal(t, list(&ListOptions{Prefix: "a", After: keys[2], R: All}, 99), keys[3:5])
	equal(t, list(nil, 2), keys[:2])
}

// The user app may use only the bucket app.
func TestSets(t *testing.T) {
	sets := cluster(t).Sets(t.Name())
	is := func(want bool) func(bool, error) {
		return func(got bool, err error) {
			t.Helper()
			expect(t, err, nil)
			equal(t, got, want)
		}
	}
	members := func(options *RangeOptions) (all []string) {
		expect(t, sets.Members(ctx, "a/b", options, func(member string) bool {
			all = append(all, member)
			return true
		}), nil)
		return all
	}
	names := []string{"", "a &+=%", "b", "c", "\xff\x00"}
	for _, name := range names {
		is(true)(sets.Add(ctx, "a/b", name, nil))
		is(false)(sets.Add(ctx, "a/b", name, nil))
		is(true)(sets.Has(ctx, "a/b", name, nil))
	}
	equal(t, len(members(&RangeOptions{PageSize: 2})), len(names))
	equal(t, members(&RangeOptions{Ordered: true, PageSize: 2}), names)
	equal(t, members(&RangeOptions{From: "b", To: "d", Reverse: true, PageSize: 1}), []string{"c", "b"})
	is(true)(sets.Remove(ctx, "a/b", "b", nil))
	is(false)(sets.Remove(ctx, "a/b", "b", nil))
	is(false)(sets.Has(ctx, "a/b", "b", nil))
	_, err := sets.Add(ctx, "a/b", "b", &WriteOptions{If: Absent})
	expect(t, err, ErrInvalid)
	expect(t, sets.Delete(ctx, "a/b", nil), nil)
	equal(t, members(nil), nil)
}

func TestHashes(t *testing.T) {
	client := cluster(t)
	hashes, fields := client.Hashes(t.Name()), map[string]string{}
	_, err := hashes.Get(ctx, "k", "name", nil)
	expect(t, err, ErrNotFound)
	for i, value := range []string{"Ann", "\xff"} {
		isNew, err := hashes.Put(ctx, "k", "name", []byte(value), nil)
		expect(t, err, nil)
		equal(t, isNew, i == 0)
		got, err := hashes.Get(ctx, "k", "name", nil)
		expect(t, err, nil)
		equal(t, string(got), value)
		total, err := hashes.Add(ctx, "k", "debt", -2, nil)
		expect(t, err, nil)
		equal(t, total, int64(-2-2*i))
	}
	expect(t, hashes.Fields(ctx, "k", nil, func(field string, value []byte) bool {
		fields[field] = string(value)
		return true
	}), nil)
	equal(t, fields, map[string]string{"name": "\xff", "debt": "-4"})
	_, err = client.Sets(t.Name()).Add(ctx, "k", "member", nil)
	expect(t, err, &Error{Code: "KIND"})
	expect(t, client.Sets(t.Name()).Delete(ctx, "k", nil), &Error{Code: "KIND"})
}

func TestSecure(t *testing.T) {
	nodes := endpoints(t, "QUORATE_TEST_HTTPS")
	authority, err := os.ReadFile(os.Getenv("QUORATE_TEST_CA"))
	expect(t, err, nil)
	trusting := &tls.Config{RootCAs: x509.NewCertPool()}
	trusting.RootCAs.AppendCertsFromPEM(authority)
	visit := func(string) bool { return true }
	for _, row := range []struct {
		config Config
		bucket string
		want   error
	}{
		{Config{TLS: trusting, User: "app", Password: os.Getenv("QUORATE_PASSWORD")}, "app", nil},
		{Config{TLS: trusting, Token: os.Getenv("QUORATE_TEST_TOKEN")}, "app", nil},
		{Config{TLS: trusting, Token: os.Getenv("QUORATE_TEST_TOKEN")}, "other", ErrDenied},
		{Config{TLS: trusting}, "app", ErrDenied},
		{Config{TLS: &tls.Config{RootCAs: x509.NewCertPool()}, Timeout: 50 * time.Millisecond},
			"app", &Error{Code: "CONNECT"}},
	} {
		row.config.Endpoints = nodes
		if row.config.Timeout == 0 {
			row.config.Timeout = 20 * time.Second
		}
		bucket := open(t, row.config).Bucket(row.bucket)
		_, err := bucket.Put(ctx, "k", nil, nil)
		expect(t, err, row.want)
		equal(t, errors.Is(err, ErrUnknownOutcome), false)
		expect(t, bucket.Keys(ctx, nil, visit), row.want)
	}
}
