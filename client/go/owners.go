// SPDX-License-Identifier: Apache-2.0

package quorate

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

const (
	maxResend    = 64 << 10               // a larger value is never sent to a node that may decline it
	wholeTimeout = 100 * time.Millisecond // how long a node's report that it reaches all members counts
	surveyDelay  = 50 * time.Millisecond
)

// Replicas counts the replicas that answered a read or stored a write.
type Replicas struct {
	Owners, Fallbacks int
}

func (r *response) replicas() Replicas {
	all, _ := strconv.Atoi(r.header.Get("Quorate-Replicas"))
	fallbacks, _ := strconv.Atoi(r.header.Get("Quorate-Fallbacks"))
	return Replicas{all - fallbacks, fallbacks}
}

// report says how many of a key's owners a node reaches. Without a report, needed is 0.
type report struct {
	node            *node
	reached, needed int
	region          string // only at the level Local
}

func parseReport(n *node, header http.Header) report {
	r := report{node: n, region: header.Get("Quorate-Region")}
	fmt.Sscanf(header.Get("Quorate-Owners"), "%d/%d", &r.reached, &r.needed)
	return r
}

// ownersFirst makes a round that prefers a node with enough owners: see "Routing" in
// client/README.md. It releases the caller's slot, so that other calls can run during a backoff.
func (c *Client) ownersFirst(ctx context.Context, req request) (*response, *Error) {
	defer func() { <-c.slots }()
	offer := req
	offer.seeksOwners = len(c.nodes) > 1 && (req.isKeyRead || req.method != http.MethodGet)
	res, failure := c.round(ctx, offer)
	if res != nil || failure.report.needed == 0 {
		return res, failure
	}
	req.first = c.survey(ctx, req, failure.report)
	return c.round(ctx, req)
}

// allowDecline lets a node answer with a report if it reaches too few owners. A read allows that
// only in doubt, because a node serves plain reads in batches.
func (req *request) allowDecline(state nodeState) {
	if req.isKeyRead {
		req.mayDecline = !req.isSearch &&
			(state.isDegraded || time.Since(state.answeredAt) > wholeTimeout)
	} else if req.mayDecline = len(req.body) <= maxResend; !req.mayDecline {
		req.isCheck = state.isDegraded
	}
}

// survey returns the node that reaches the most owners. The node of the first report wins a tie.
func (c *Client) survey(ctx context.Context, req request, first report) *node {
	best := first
	if first.reached == first.needed {
		return first.node
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeLeft(ctx)/3)
	defer cancel()
	req.isCheck, req.isSpare = true, true
	stagger(c.ranked(nil), surveyDelay, func(n *node) report {
		if n != first.node && n.load().health != down && ctx.Err() == nil {
			if _, failure := c.attempt(ctx, n, req); failure != nil {
				return failure.report
			}
		}
		return report{}
	}, func(other report) bool {
		if other.reached > best.reached && other.region == first.region {
			best = other
		}
		return best.reached == best.needed
	})
	return best.node
}
