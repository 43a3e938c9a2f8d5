// SPDX-License-Identifier: Apache-2.0

// The Go adapter of clients.py.
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http/httptrace"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	quorate "quorate.example/quorate.git/client/go"
)

var (
	client      *quorate.Client
	cancelAfter time.Duration
	judge       = map[bool]string{true: "ok", false: "wrong"}
)

func open(words []string) (err error) {
	if client != nil {
		client.Close()
	}
	config := quorate.Config{Endpoints: strings.Split(words[0], ",")}
	config.Timeout, _ = time.ParseDuration(words[1] + "ms")
	cancelAfter, _ = time.ParseDuration(words[2] + "ms")
	if words[4] != "-" {
		config.Secrets = words[4] // since 0.7
	}
	if words[5] != "-" {
		config.User, config.Password = "app", words[5]
	}
	client, err = quorate.New(config)
	return err
}

func increment(old []byte) ([]byte, error) {
	number, _ := strconv.Atoi(string(old))
	return []byte(strconv.Itoa(number + 1)), nil
}

func call(ctx context.Context, command, name, key string) (outcome string, err error) {
	bucket, counters := client.Bucket(name), client.Counters(strings.TrimPrefix(name, "$redis."))
	switch outcome = "ok"; command {
	case "get", "get_strict", "get_latest", "get_pr0":
		entry, err := bucket.Get(ctx, key, &quorate.ReadOptions{Strict: command == "get_strict",
			Latest: command == "get_latest", PR: map[string]quorate.Level{"get_pr0": "0"}[command]})
		if err != nil || entry.FallbackOnly {
			return "fallback", err
		}
		return judge[fmt.Sprintf("%s", entry.Values) == "[100]"], nil
	case "counter_get":
		total, err := counters.Get(ctx, key, nil)
		return judge[total == 100], err
	case "keys":
		outcome = "wrong"
		err = bucket.Keys(ctx, &quorate.ListOptions{Prefix: key}, func(found string) bool {
			outcome = judge[found == key]
			return true
		})
	case "where":
		var last atomic.Value // A hedged read asks two nodes at once.
		trace := &httptrace.ClientTrace{GetConn: func(address string) { last.Store(address) }}
		_, err = bucket.Get(httptrace.WithClientTrace(ctx, trace), key, nil)
		outcome = fmt.Sprint(last.Load())
	case "put", "put_strict":
		_, err = bucket.Put(ctx, key, []byte("101"), &quorate.WriteOptions{Strict: command != "put"})
	case "who":
		options, entry := &quorate.WriteOptions{}, &quorate.Entry{}
		options.Answered = &quorate.Replicas{} // since 0.8
		if _, err = bucket.Put(ctx, key, []byte("101"), options); err == nil {
			entry, err = bucket.Get(ctx, key, nil)
		}
		if entry != nil {
			outcome = fmt.Sprint("ok ", options.Answered.Fallbacks, entry.Answered.Fallbacks) // since 0.8
		}
	case "create":
		_, err = bucket.Put(ctx, key, []byte("101"), &quorate.WriteOptions{If: quorate.Absent})
	case "delete":
		err = bucket.Delete(ctx, key, &quorate.WriteOptions{Strict: true})
	case "update", "cas":
		_, err = bucket.Update(ctx, key, &quorate.UpdateOptions{
			Conditional: command == "cas",
			Merge:       func(siblings [][]byte) ([]byte, error) { return siblings[0], nil },
			OnFallback:  func() { outcome = "fallback" }, // since 0.7
		}, increment)
	case "add":
		_, err = counters.Add(ctx, key, 1, nil)
	case "burst":
		outcome = burst(ctx, name, key)
	default:
		outcome = "absent"
	}
	return outcome, err
}

func union(values [][]byte) (items []byte, _ error) {
	for _, item := range bytes.Join(values, nil) {
		if bytes.IndexByte(items, item) < 0 {
			items = append(items, item)
		}
	}
	return items, nil
}

func callWithValue(command, name, key string, value []byte) (outcome string, err error) {
	ctx, bucket := context.Background(), client.Bucket(name)
	switch outcome = "ok "; command {
	case "read", "latest":
		entry, err := bucket.Get(ctx, key, &quorate.ReadOptions{Latest: command == "latest"})
		if err != nil {
			return "", err
		}
		if entry.FallbackOnly {
			outcome = "fallback "
		}
		outcome += string(bytes.Join(entry.Values, []byte(" ")))
	case "write":
		_, err = bucket.Put(ctx, key, value, &quorate.WriteOptions{Overwrite: true})
	case "claim":
		_, err = bucket.Put(ctx, key, value, &quorate.WriteOptions{If: quorate.Absent})
	case "remove":
		err = bucket.Delete(ctx, key, nil)
	case "append", "swap":
		options := &quorate.UpdateOptions{Conditional: command == "swap", Merge: union}
		_, err = bucket.Update(ctx, key, options, func(old []byte) ([]byte, error) {
			if outcome = "ok " + string(old); options.Conditional {
				return value, nil
			}
			return union([][]byte{old, value})
		})
	case "count":
		total, err := client.Counters(strings.TrimPrefix(name, "$redis.")).Add(ctx, key, 1, nil)
		return fmt.Sprint("ok ", total), err
	}
	return outcome, err
}

func burst(ctx context.Context, name, key string) string {
	var all strings.Builder
	outcomes := make(chan string, 1500)
	for i := 0; i < cap(outcomes); i++ {
		go func() { outcomes <- describe(call(ctx, "add", name, key)) }()
	}
	for i := 0; i < cap(outcomes); i++ {
		outcome, _, _ := strings.Cut(<-outcomes, " quorate:")
		all.WriteString(outcome + " ; ")
	}
	return all.String()
}

func describe(outcome string, err error) string {
	var failure *quorate.Error
	if !errors.As(err, &failure) {
		return outcome
	}
	if outcome = "refused"; errors.Is(err, quorate.ErrUnknownOutcome) {
		outcome = "unknown"
	}
	return fmt.Sprint(outcome, " ", failure.Code, " ", err)
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Buffer(nil, 1<<20); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if words[0] == "open" {
			fmt.Println(describe("ok", open(words[1:])))
			continue
		}
		if len(words) == 4 {
			fmt.Println(describe(callWithValue(words[0], words[1], words[2], []byte(words[3]))))
			continue
		}
		ctx, cancel := context.WithCancel(context.Background())
		if cancelAfter > 0 {
			time.AfterFunc(cancelAfter, cancel)
		}
		fmt.Println(describe(call(ctx, words[0], words[1], words[2])))
		cancel()
	}
}
