// SPDX-License-Identifier: Apache-2.0

// A program written against the Go client of release 1.2.
// Its argument is the HTTP address of a node.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	quorate "quorate.example/quorate.git/client/go"
)

func want(ok bool, err error) {
	if !ok || err != nil {
		log.New(os.Stderr, "", log.Lshortfile).Output(2, fmt.Sprint("wrong result; error: ", err))
		os.Exit(1)
	}
}

func must[T any](value T, err error) T {
	want(true, err)
	return value
}

func main() {
	ctx := context.Background()
	_, err := quorate.New(quorate.Config{TLS: &tls.Config{}, User: "", Password: "", Token: ""})
	want(errors.Is(err, quorate.ErrInvalid), nil)
	var db *quorate.Client = must(quorate.New(quorate.Config{Endpoints: []string{os.Args[1], "http://" + os.Args[1]}, Timeout: 10 * time.Second}))
	defer db.Close()
	var b *quorate.Bucket = db.Bucket("go")
	read := func(key string) *quorate.Entry {
		return must(b.Get(ctx, key, &quorate.ReadOptions{R: quorate.All, PR: quorate.One, Strict: true}))
	}

	_, err = must(b.Get(ctx, "cart", nil)).Value()
	want(errors.Is(err, quorate.ErrNotFound), nil)
	for _, level := range []quorate.Level{quorate.Quorum, quorate.Local, quorate.Each, "2", "2"} {
		must(b.Put(ctx, "cart", []byte(level), &quorate.WriteOptions{W: level, PW: quorate.One, Strict: true}))
	}
	entry := read("cart")
	_, err = entry.Value()
	want(errors.Is(err, quorate.ErrConflict) && len(entry.Values) == 4 && entry.Expires.IsZero() && !entry.FallbackOnly, nil)
	more := func(old []byte) ([]byte, error) { return append(old, '!'), nil }
	join := func(siblings [][]byte) ([]byte, error) { return bytes.Join(siblings, []byte(",")), nil }
	must(b.Update(ctx, "cart", &quorate.UpdateOptions{Merge: join, R: quorate.All, W: quorate.All, Strict: true, TTL: time.Hour}, more))
	value, err := b.Update(ctx, "cart", nil, more)
	want(string(value) == "2,each,local,quorum!!" && time.Until(read("cart").Expires).Round(time.Hour) == time.Hour, err)
	must(b.Put(ctx, "cart", []byte("new"), &quorate.WriteOptions{Overwrite: true, TTL: time.Hour}))
	want(string(must(read("cart").Value())) == "new", b.Delete(ctx, "cart", &quorate.WriteOptions{Context: read("cart").Context}))

	var first quorate.CausalContext = must(b.Put(ctx, "k1", []byte("a"), &quorate.WriteOptions{If: quorate.Absent}))
	must(b.Put(ctx, "k1", []byte("b"), &quorate.WriteOptions{If: quorate.Unchanged, Context: quorate.CausalContext(string(first))}))
	_, err = b.Put(ctx, "k1", []byte("c"), &quorate.WriteOptions{If: quorate.Unchanged, Context: first})
	var failure *quorate.Error
	want(errors.As(err, &failure) && failure.Is(quorate.ErrPrecondition) && failure.Code == "PRECONDITION" && !failure.Unknown, nil)
	want(failure.Message != "" && failure.Node != "" && failure.Error() != "", failure.Unwrap())
	want(!errors.Is(err, quorate.ErrUnknownOutcome) && !errors.Is(err, quorate.ErrUnavailable) && !errors.Is(err, quorate.ErrDenied), nil)
	var present quorate.Condition = quorate.Present
	want(errors.Is(b.Delete(ctx, "cart", &quorate.WriteOptions{If: present}), quorate.ErrPrecondition), nil)
	must(b.Update(ctx, "k1", &quorate.UpdateOptions{Conditional: true}, more))
	want(string(must(must(b.Get(ctx, "k1", &quorate.ReadOptions{Latest: true})).Value())) == "b!", nil)

	for _, key := range []string{"k2/ ?", "k3\xff", "k4", "other"} {
		must(b.Put(ctx, key, []byte{0, 255}, nil))
	}
	listed := ""
	err = b.Keys(ctx, &quorate.ListOptions{Prefix: "k", After: "k1", PageSize: 1, R: quorate.All}, func(key string) bool { listed += key; return true })
	want(listed == "k2/ ?k3\xffk4" && string(read("k3\xff").Values[0]) == "\x00\xff", err)

	var counters *quorate.Counters = db.Counters("go")
	want(must(counters.Add(ctx, "n", 5, nil)) == int64(5) && must(counters.Add(ctx, "n", -7, &quorate.WriteOptions{W: quorate.All})) == -2, nil)
	want(must(counters.Get(ctx, "n", nil)) == -2, counters.Delete(ctx, "n", nil))
	want(must(counters.Get(ctx, "n", &quorate.ReadOptions{R: quorate.All})) == 0, nil)
}
