// SPDX-License-Identifier: Apache-2.0

// Runs go-ycsb's client, core workload and bindings, and prints one line of JSON.
//
//	ycsb BINDING WORKLOAD_FILE [PROPERTY=VALUE...]
//	ycsb cql ADDRESS STATEMENT...
//
// This replaces go-ycsb's own command, which has no time limit, counts a read that finds nothing as a
// success, and omits the delay of requests that fall behind a fixed rate. It adds these properties:
//
//	warmup, seconds   the seconds before and during the measurement; without them, load the records
//	rate              operations per second; 0 is as fast as possible
//	watch             the pids of the servers, with commas
//	started           a file to create when the measurement starts; also asks for a timeline, in which
//	                  an operation that ends after the deadline has failed
//	periods           seconds with commas; asks for a summary between each two
//	label.NAME        copied to the result
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gocql/gocql"
	"github.com/magiconair/properties"
	_ "github.com/pingcap/go-ycsb/db/cassandra"
	_ "github.com/pingcap/go-ycsb/db/dynamodb"
	_ "github.com/pingcap/go-ycsb/db/redis"
	"github.com/pingcap/go-ycsb/pkg/client"
	"github.com/pingcap/go-ycsb/pkg/measurement"
	_ "github.com/pingcap/go-ycsb/pkg/workload"
	"github.com/pingcap/go-ycsb/pkg/ycsb"
)

const timelineStep = 250 * time.Millisecond

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// checkedDB fails a read unless it returns every field in full.
type checkedDB struct {
	ycsb.DB
	length int
}

func (db checkedDB) Read(ctx context.Context, table, key string, fields []string) (map[string][]byte, error) {
	values, err := db.DB.Read(ctx, table, key, fields)
	for _, field := range fields {
		if err == nil && len(values[field]) != db.length {
			err = errors.New("not found: " + key)
		}
	}
	return values, err
}

// Insert retries, because a cold JVM can time out. Only loading inserts records.
func (db checkedDB) Insert(ctx context.Context, table, key string, values map[string][]byte) error {
	for tries := 1; ; tries++ {
		if err := db.DB.Insert(ctx, table, key, values); err == nil {
			return nil
		} else if tries == 10 {
			log.Fatal(err)
		}
		time.Sleep(time.Second)
	}
}

type sample struct {
	at, latency time.Duration // at is negative during the warm-up
	err         error
}

// timedWorkload paces and times whole operations. A read-modify-write is one operation.
type timedWorkload struct {
	ycsb.Workload
	start            time.Time
	warmup, interval time.Duration
	hasDeadline      bool
	threads, gate    sync.WaitGroup
	issued           atomic.Int64
	mutex            sync.Mutex
	samples          []sample
}

// InitThread holds each thread until all are ready, so that the load does not begin with a backlog.
func (w *timedWorkload) InitThread(ctx context.Context, id, count int) context.Context {
	ctx = w.Workload.InitThread(ctx, id, count)
	w.threads.Done()
	w.gate.Wait()
	return ctx
}

func (w *timedWorkload) record(began time.Time, err error) error {
	one := sample{began.Sub(w.start) - w.warmup, time.Since(began), err}
	if err == nil && w.hasDeadline && one.latency > deadline {
		one.err = context.DeadlineExceeded
	}
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.samples = append(w.samples, one)
	return err
}

func (w *timedWorkload) DoInsert(ctx context.Context, db ycsb.DB) error {
	return w.record(time.Now(), w.Workload.DoInsert(ctx, db))
}

func (w *timedWorkload) DoTransaction(ctx context.Context, db ycsb.DB) error {
	began := time.Now()
	if w.interval > 0 {
		// Waiting for a free thread counts as latency. The imprecision of the timer does not.
		began = w.start.Add(w.interval * time.Duration(w.issued.Add(1)))
		if early := time.Until(began); early > 0 {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(early):
			}
			began = time.Now()
		}
	}
	return w.record(began, w.Workload.DoTransaction(context.WithoutCancel(ctx), db))
}

// summary describes the operations that began in a period. Latencies include failed operations.
func (w *timedWorkload) summary(from, until time.Duration) map[string]any {
	var latencies []time.Duration
	result, failed := map[string]any{}, 0
	for _, one := range w.samples {
		if one.at < from || one.at >= until {
			continue
		}
		latencies = append(latencies, one.latency)
		if one.err != nil {
			failed++
			result["error"] = one.err.Error()
		}
	}
	slices.Sort(latencies)
	result["succeeded"], result["failed"] = len(latencies)-failed, failed
	result["seconds"] = (until - from).Seconds()
	for name, share := range map[string]float64{"p50": 0.5, "p99": 0.99, "p99.9": 0.999, "max": 1} {
		if count := len(latencies); count > 0 {
			latency := latencies[min(count-1, int(share*float64(count)))]
			result[name] = float64(latency.Microseconds()) / 1000
		}
	}
	return result
}

// statFiles finds the files in /proc for each kind of CPU time. That is too slow to do while measuring.
func statFiles(pids string) map[string][]string {
	files := map[string][]string{"client_cpu": {"/proc/self/stat"}, "jit_cpu": nil}
	for _, pid := range strings.Split(pids, ",") {
		files["server_cpu"] = append(files["server_cpu"], "/proc/"+pid+"/stat")
		for _, path := range must(filepath.Glob("/proc/" + pid + "/task/*/stat")) {
			if text, _ := os.ReadFile(path); strings.Contains(string(text), " Compiler") {
				files["jit_cpu"] = append(files["jit_cpu"], path)
			}
		}
	}
	return files
}

func cpuSeconds(files map[string][]string) map[string]float64 {
	seconds := map[string]float64{}
	for kind, paths := range files {
		for _, path := range paths {
			text, _ := os.ReadFile(path) // failures.sh kills a server
			if _, fields, found := strings.Cut(string(text), ") "); found {
				for _, ticks := range strings.Fields(fields)[11:13] {
					seconds[kind] += must(strconv.ParseFloat(ticks, 64)) / 100
				}
			}
		}
	}
	return seconds
}

func measure(p *properties.Properties, db ycsb.DB) map[string]any {
	duration := time.Duration(p.GetInt("seconds", 0)) * time.Second
	p.MustSet("dotransactions", strconv.FormatBool(duration > 0))
	w := &timedWorkload{Workload: must(ycsb.GetWorkloadCreator("core").Create(p)),
		warmup: time.Duration(p.GetInt("warmup", 0)) * time.Second, samples: make([]sample, 0, 1<<20)}
	if rate := p.GetInt("rate", 0); rate > 0 {
		w.interval = time.Second / time.Duration(rate)
	}
	started, wantsTimeline := p.Get("started")
	w.hasDeadline = wantsTimeline
	files := statFiles(p.MustGetString("watch"))
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan bool)
	w.threads.Add(p.GetInt("threadcount", 1))
	w.gate.Add(1)
	go func() {
		client.NewClient(p, w, db).Run(ctx)
		close(done)
	}()
	w.threads.Wait()
	w.start = time.Now()
	w.gate.Done()

	time.Sleep(w.warmup)
	if wantsTimeline {
		check(os.WriteFile(started, nil, 0o644))
	}
	before := cpuSeconds(files)
	if duration == 0 {
		<-done
		duration = time.Since(w.start)
	}
	time.Sleep(time.Until(w.start.Add(w.warmup + duration)))
	after := cpuSeconds(files)
	stop()
	<-done

	result := w.summary(0, duration)
	for name := range files {
		result[name] = after[name] - before[name]
	}
	var timeline []map[string]any
	for at := time.Duration(0); wantsTimeline && at < duration; at += timelineStep {
		timeline = append(timeline, w.summary(at, at+timelineStep))
		result["timeline"] = timeline
	}
	var periods []map[string]any
	bounds := strings.Split(p.GetString("periods", ""), ",")
	for i, until := range bounds[1:] {
		periods = append(periods,
			w.summary(must(time.ParseDuration(bounds[i]+"s")), must(time.ParseDuration(until+"s"))))
		result["periods"] = periods
	}
	return result
}

// cql runs statements at consistency level ALL.
func cql(address string, statements []string) {
	cluster := gocql.NewCluster(address)
	cluster.Consistency, cluster.Timeout = gocql.All, time.Minute
	cluster.HostFilter = gocql.WhiteListHostFilter(address)
	session := must(cluster.CreateSession())
	for _, statement := range statements {
		check(session.Query(statement).Exec())
	}
}

func main() {
	if len(os.Args) < 3 || os.Args[1] != "cql" && ycsb.GetDBCreator(os.Args[1]) == nil {
		log.Fatal("usage: ycsb BINDING WORKLOAD_FILE [PROPERTY=VALUE...] | cql ADDRESS STATEMENT...")
	}
	if os.Args[1] == "cql" {
		cql(os.Args[2], os.Args[3:])
		return
	}
	output := json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr // for go-ycsb's messages
	p := properties.MustLoadFile(os.Args[2], properties.UTF8)
	p.MustSet("operationcount", "1000000000000")
	for _, word := range os.Args[3:] {
		name, value, _ := strings.Cut(word, "=")
		p.MustSet(name, value)
	}
	measurement.InitMeasure(p)
	db := must(ycsb.GetDBCreator(os.Args[1]).Create(p))
	result := measure(p, checkedDB{db, p.MustGetInt("fieldlength")})
	for name, value := range p.FilterStripPrefix("label.").Map() {
		result[name] = value
	}
	check(output.Encode(result))
	if result["timeline"] == nil && (result["failed"] != 0 || result["succeeded"] == 0) {
		log.Fatalf("%v operations succeeded and %v failed: %v", result["succeeded"], result["failed"], result["error"])
	}
}
