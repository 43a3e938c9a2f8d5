// SPDX-License-Identifier: Apache-2.0

// The four applications and their checkers. A failed write may or may not have taken effect, at any
// later time, and the checkers accept both.
package main

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

type application interface {
	// step makes one request for a user.
	step(user int) error
	// audit reads back what was written, after the last step.
	audit(report func(lost int, err error))
}

var applications = map[string]func() application{
	"sessions": newSessions, "limiter": newLimiter, "leaderboard": newLeaderboard, "transfers": newTransfers,
}

// A wrongResult is a reply that contradicts the requests and replies before it.
type wrongResult struct{ error }

func wrong(format string, values ...any) error { return wrongResult{fmt.Errorf(format, values...)} }

// integer reads a number in any form. A missing value is 0.
func integer(reply any) int {
	if text, ok := reply.(string); ok {
		return must(strconv.Atoi(text))
	}
	number, _ := reply.(int64)
	return int(number)
}

// ---- sessions: each belongs to one user, and its value starts with a version

const sessionSize = 200

type session struct {
	key              string
	sent, confirmed  int       // versions
	unknown          []int     // the versions of failed writes
	guaranteedBefore time.Time // the key cannot expire earlier
}

type sessions [][]*session // by user

// Values are cut from random text, so that they do not favour a store that compresses.
var randomText = func() string {
	letters := make([]byte, (slotCount+1)*sessionSize)
	for i := range letters {
		letters[i] = byte('0' + rand.IntN(64))
	}
	return string(letters)
}()

func newSessions() application {
	const loaders = 256 // even for a lone user, who would need minutes
	all, unwritten := make(sessions, *users), make(chan *session, loaders)
	var active sync.WaitGroup
	for range min(loaders, *stored) {
		active.Go(func() {
			for s := range unwritten {
				check(s.write())
			}
		})
	}
	for i := range *stored {
		unwritten <- all.add(i % *users)
	}
	close(unwritten)
	active.Wait()
	return all
}

func (s *session) value(version int) string {
	return strconv.Itoa(version) + " " + randomText[int(slotOf(s.key))*sessionSize:][:sessionSize]
}

func (s *session) isLive() bool { return time.Now().Before(s.guaranteedBefore) }

func (s *session) write() error {
	s.sent++
	until := time.Now().Add(*ttl)
	reply, err := call(s.key, true, command{"set", s.key, s.value(s.sent), "ex", int(ttl.Seconds())})
	if err != nil {
		s.unknown = append(s.unknown, s.sent)
		return err
	} else if reply != "OK" {
		return wrong("SET %s returned %v", s.key, reply)
	}
	s.confirmed, s.guaranteedBefore = s.sent, until
	return nil
}

func (s *session) renew() error {
	until := time.Now().Add(*ttl)
	reply, err := call(s.key, true, command{"expire", s.key, int(ttl.Seconds())})
	if err == nil && integer(reply) == 1 {
		s.guaranteedBefore = until
	} else if err == nil && s.isLive() {
		return wrong("EXPIRE did not find %s", s.key)
	}
	return err
}

func (s *session) read() error {
	reply, err := call(s.key, false, command{"get", s.key})
	matches := func(version int) bool { return reply == s.value(version) }
	if err != nil || reply == nil && !s.isLive() || matches(s.confirmed) || slices.ContainsFunc(s.unknown, matches) {
		return err
	}
	return wrong("%s is %.8v, and version %d was acknowledged", s.key, reply, s.confirmed)
}

// Of ten requests, two create a session. One updates, two renew and five read a recent one.
func (all sessions) step(user int) error {
	own, choice, recent := all[user], rand.IntN(10), max(16, *stored / *users)
	if len(own) > 0 && choice >= 2 {
		switch s := own[len(own)-1-rand.IntN(min(len(own), recent))]; {
		case !s.isLive():
		case choice < 3:
			return s.write()
		case choice < 5:
			return s.renew()
		default:
			return s.read()
		}
	}
	return all.add(user).write()
}

func (all sessions) add(user int) *session {
	s := &session{key: fmt.Sprintf("%s:session:%d:%d", *prefix, user, len(all[user]))}
	all[user] = append(all[user], s)
	return s
}

func (all sessions) audit(report func(int, error)) {
	for _, s := range slices.Concat(all...) {
		if err := s.read(); isWrong(err) {
			report(1, err)
		} else {
			report(0, err)
		}
	}
}

// ---- counters: the other applications increment numbers that all users share

type counter struct {
	sync.Mutex
	sent  int
	floor int // the least value that accounts for all acknowledged increments
	seen  map[int]bool
}

// increment checks that the new value is above all earlier replies, unique, and not too high.
func (c *counter) increment(name string, request func() (int, error)) error {
	c.Lock()
	c.sent++
	floor := c.floor
	c.Unlock()
	value, err := request()
	if err != nil {
		return err
	}
	c.Lock()
	defer c.Unlock()
	if c.seen == nil {
		c.seen = map[int]bool{}
	}
	isRepeated := c.seen[value]
	c.seen[value], c.floor = true, max(c.floor, value)
	if isRepeated || value <= floor {
		c.floor++
	}
	if isRepeated || value <= floor || value > c.sent {
		return wrong("%s reached %d (repeated: %t), and should be in %d..%d", name, value, isRepeated, floor+1, c.sent)
	}
	return nil
}

// counters is an application whose access function increments number i, or only reads it.
type counters struct {
	name   string
	all    []counter
	access func(i int, isWrite bool) (int, error)
}

func (c counters) increment(i int) error {
	return c.all[i].increment(c.name+strconv.Itoa(i), func() (int, error) { return c.access(i, true) })
}

func (c counters) step(int) error { return c.increment(rand.IntN(len(c.all))) }

func (c counters) audit(report func(int, error)) {
	for i := range c.all {
		one := &c.all[i]
		if one.sent == 0 {
			continue
		}
		if value, err := c.access(i, false); err != nil {
			report(0, err)
		} else if value < one.floor || value > one.sent {
			report(max(0, one.floor-max(0, value)),
				wrong("%s%d ends at %d, and should be in %d..%d", c.name, i, value, one.floor, one.sent))
		}
	}
}

// ---- a rate limiter with fixed windows, which outlast the run

const limiterScript = `local count = redis.call('incr', KEYS[1])
if count == 1 then redis.call('expire', KEYS[1], ARGV[1]) end
return count`

func newLimiter() application {
	name, hash := *prefix+":limit:", fmt.Sprintf("%x", sha1.Sum([]byte(limiterScript)))
	return counters{name, make([]counter, *keys), func(i int, isWrite bool) (int, error) {
		key := name + strconv.Itoa(i)
		words := command{"get", key}
		if isWrite {
			words = command{"evalsha", hash, 1, key, 3600}
		}
		reply, err := call(key, isWrite, words)
		return integer(reply), err
	}}
}

// ---- transfers between two accounts with one hash tag, whose balances add up to 0

func newTransfers() application {
	name := *prefix + ":bank:"
	return counters{name, make([]counter, *keys), func(i int, isWrite bool) (int, error) {
		tag := "{" + name + strconv.Itoa(i) + "}"
		from, to := command{"get", tag + "a"}, command{"get", tag + "b"}
		if isWrite {
			from, to = command{"decrby", tag + "a", 1}, command{"incrby", tag + "b", 1}
		}
		reply, err := call(tag, isWrite, command{"multi"}, from, to, command{"exec"})
		if err != nil {
			return 0, err
		}
		balances, _ := reply.([]any)
		if len(balances) != 2 || integer(balances[0])+integer(balances[1]) != 0 {
			return 0, wrong("a transfer in %s is torn: %v", tag, reply)
		}
		return integer(balances[1]), nil
	}}
}

// ---- a leaderboard: player i starts with the score i, and each win adds some points

const points = 10

type leaderboard struct {
	counters
	key      string
	wins     []atomic.Int64 // sent, by player
	mostWins atomic.Int64
}

func newLeaderboard() application {
	key := *prefix + ":board"
	batch := min(1000, *players/100+1) // small enough for a server under Valgrind
	for first := 0; first < *players; first += batch {
		words := command{"zadd", key}
		for i := first; i < min(first+batch, *players); i++ {
			words = append(words, i, player(i))
		}
		if _, err := call(key, true, words); err != nil {
			must(call(key, true, words))
		}
	}
	access := func(i int, isWrite bool) (int, error) {
		words := command{"zscore", key, player(i)}
		if isWrite {
			words = command{"zincrby", key, points, player(i)}
		}
		reply, err := call(key, isWrite, words)
		if err == nil && reply != nil && (integer(reply)-i)%points != 0 {
			err = wrong("%s has the impossible score %v", player(i), reply)
		}
		return (integer(reply) - i) / points, err
	}
	board := &leaderboard{counters: counters{key + " wins of player:", make([]counter, *players), access},
		key: key, wins: make([]atomic.Int64, *players)}
	check(board.rank(0)) // quorate builds its index of ranks on first use
	return board
}

func player(i int) string { return "player:" + strconv.Itoa(i) }

// A player cannot be further from the initial rank than the most points that any player has gained.
func (b *leaderboard) rank(i int) error {
	reply, err := call(b.key, false, command{"zrevrank", b.key, player(i)})
	initial, slack := *players-1-i, points*int(b.mostWins.Load())
	if rank := integer(reply); err == nil && (reply == nil || rank < initial-slack || rank > initial+slack) {
		return wrong("%s has the rank %v, and should be within %d of %d", player(i), reply, slack, initial)
	}
	return err
}

func (b *leaderboard) step(int) error {
	i := rand.IntN(*players)
	if rand.IntN(2) == 0 {
		return b.rank(i)
	}
	for wins := b.wins[i].Add(1); wins > b.mostWins.Load(); {
		b.mostWins.Add(1)
	}
	return b.increment(i)
}

func (b *leaderboard) audit(report func(int, error)) {
	b.counters.audit(report)
	if count := integer(must(call(b.key, false, command{"zcard", b.key}))); count != *players {
		report(max(0, *players-count), wrong("%s has %d players", b.key, count))
	}
}
