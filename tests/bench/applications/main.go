// SPDX-License-Identifier: Apache-2.0

// Runs applications against a Redis API, and checks every reply.
//
//	applications [OPTION...] ADDRESS[,ADDRESS...] APPLICATION...
//
// With -duration, it measures for that time. Without, it runs until SIGTERM and then audits the data.
// It prints one line for each application, whose fields tables.py names, and logs errors to stderr.
//
// With -counted, it instead reads numbers from stdin. For each, it makes that many requests of the first
// application, and prints how many failed.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"
)

var (
	users       = flag.Int("users", 256, "users of each application, each with one request at a time")
	interval    = flag.Duration("interval", 0, "time between the requests of a user")
	connections = flag.Int("connections", 16, "most connections to each node")
	timeout     = flag.Duration("timeout", 30*time.Second, "deadline of a request, including its retries")
	waitAOF     = flag.Bool("waitaof", false, "end each pipeline that writes with WAIT and WAITAOF")
	warmUp      = flag.Duration("warm-up", 0, "time before the measurement")
	duration    = flag.Duration("duration", 0, "time of the measurement")
	counted     = flag.Bool("counted", false, "make the numbers of requests that stdin gives")
	watch       = flag.String("watch", "", "pids of the servers, with commas")
	prefix      = flag.String("prefix", "app", "start of every key; its keys must not exist yet")
	ttl         = flag.Duration("ttl", 5*time.Minute, "lifetime of a session")
	stored      = flag.Int("sessions", 0, "sessions to create at the start, which all stay in use")
	keys        = flag.Int("keys", 10000, "clients of the rate limiter, and pairs of accounts")
	players     = flag.Int("players", 100000, "players on the leaderboard")
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func isWrong(err error) bool {
	_, ok := err.(wrongResult)
	return ok
}

// A run is one application with its counts. Those of errors and wrong results include the warm-up.
type run struct {
	sync.Mutex
	application
	name                string
	latencies           []time.Duration // of the requests that ended after the warm-up
	errors, wrong, lost int
}

func (r *run) count(lost int, err error) {
	tally, kind := &r.errors, "error"
	if lost > 0 {
		tally, kind = &r.lost, "lost write"
	} else if isWrong(err) {
		tally, kind = &r.wrong, "wrong result"
	}
	if *tally < 20 {
		log.Printf("%s: %s: %v", r.name, kind, err)
	}
	*tally += max(1, lost)
}

// The users of a fixed rate are spread evenly over the interval.
func (r *run) user(ctx context.Context, number int, measured time.Time) {
	next := time.Now().Add(*interval * time.Duration(number) / time.Duration(*users))
	for ; ; next = next.Add(*interval) {
		if time.Sleep(time.Until(next)); ctx.Err() != nil {
			return
		}
		began := time.Now()
		err := r.step(number)
		ended := time.Now()
		r.Lock()
		if ended.After(measured) {
			r.latencies = append(r.latencies, ended.Sub(began))
		}
		if err != nil {
			r.count(0, err)
		}
		r.Unlock()
	}
}

// repeat makes a number of requests, which all users share, and returns how many failed.
func (r *run) repeat(requests int64) int64 {
	var begun, failed atomic.Int64
	var active sync.WaitGroup
	for number := range *users {
		active.Go(func() {
			for begun.Add(1) <= requests {
				if err := r.step(number); isWrong(err) {
					log.Fatal(err)
				} else if err != nil && failed.Add(1) == 1 {
					log.Print(err)
				}
			}
		})
	}
	active.Wait()
	return failed.Load()
}

// cpuSeconds includes the children that have ended, such as Valkey's rewrites of its append-only file.
func cpuSeconds(pids string) (seconds float64) {
	for pid := range strings.FieldsFuncSeq(pids, func(letter rune) bool { return letter == ',' }) {
		_, fields, _ := strings.Cut(string(must(os.ReadFile("/proc/"+pid+"/stat"))), ") ")
		for _, ticks := range strings.Fields(fields)[11:15] {
			seconds += float64(integer(ticks)) / 100
		}
	}
	return seconds
}

func main() {
	flag.Parse()
	log.SetFlags(log.Ltime | log.Lmicroseconds | log.LUTC)
	logging.Disable()
	if flag.NArg() < 2 {
		log.Fatal("usage: applications [OPTION...] ADDRESS[,ADDRESS...] APPLICATION...")
	}
	connect(strings.Split(flag.Arg(0), ","))
	deadline, patience := *timeout, time.Minute // loading and the audit are not timed
	*timeout = patience
	var runs []*run
	for _, name := range flag.Args()[1:] {
		if applications[name] == nil {
			log.Fatalf("there is no application %s", name)
		}
		runs = append(runs, &run{application: applications[name](), name: name})
	}
	*timeout = deadline
	if *counted {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			fmt.Println(runs[0].repeat(int64(integer(lines.Text()))))
		}
		return
	}

	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	measured := time.Now().Add(*warmUp)
	var active sync.WaitGroup
	for _, r := range runs {
		for number := range *users {
			active.Go(func() { r.user(ctx, number, measured) })
		}
	}
	time.Sleep(time.Until(measured))
	log.Print("measuring")
	server, client := cpuSeconds(*watch), cpuSeconds("self")
	if *duration > 0 {
		time.Sleep(*duration)
	} else {
		<-ctx.Done()
	}
	seconds := time.Since(measured).Seconds()
	server, client = cpuSeconds(*watch)-server, cpuSeconds("self")-client

	if *duration == 0 {
		active.Wait()
		*timeout = patience
		for _, r := range runs {
			r.audit(func(lost int, err error) {
				if !isWrong(err) {
					check(err)
					return
				}
				r.count(lost, err)
			})
		}
	}
	for _, r := range runs {
		r.Lock()
		count := len(r.latencies)
		if count == 0 {
			log.Fatalf("%s completed no request", r.name)
		}
		slices.Sort(r.latencies)
		fmt.Println(r.name, count, r.errors, r.wrong, r.lost, r.latencies[count*99/100].Seconds()*1000,
			r.latencies[count-1].Seconds()*1000, seconds, server, client)
	}
}
