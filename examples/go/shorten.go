// SPDX-License-Identifier: Apache-2.0

// Shorten is a URL shortener that counts visits. It keeps no state, so any number of instances can
// share a cluster. The endpoints are the nodes' HTTP addresses.
//
//	go run . 8080 127.0.0.1:7402
//	curl -d https://example.com/a/long/way http://127.0.0.1:8080/    # prints /NAME
//	curl -i http://127.0.0.1:8080/NAME                               # redirects
//	curl http://127.0.0.1:8080/NAME/visits
package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	quorate "quorate.example/quorate.git/client/go"
)

const (
	maxURLSize = 8192
	maxTries   = 5
)

var (
	urlPattern  = regexp.MustCompile(`^https?://[!-~]+$`)
	pathPattern = regexp.MustCompile(`^/([\w-]{1,32})(/visits)?$`)
)

type shortener struct {
	urls   *quorate.Bucket
	visits *quorate.Counters
}

// store gives the URL a name that no other URL has. After an unknown outcome it tries another name,
// which at worst leaves an unused link behind.
func (s shortener) store(ctx context.Context, url []byte) (string, error) {
	for try := 1; ; try++ {
		var random [6]byte
		if _, err := rand.Read(random[:]); err != nil {
			return "", err
		}
		name := base64.RawURLEncoding.EncodeToString(random[:])
		_, err := s.urls.Put(ctx, name, url, &quorate.WriteOptions{If: quorate.Absent})
		retry := errors.Is(err, quorate.ErrPrecondition) || errors.Is(err, quorate.ErrUnknownOutcome)
		if !retry || try == maxTries {
			return name, err
		}
	}
}

// find accepts a link from any replica, because links never change. Only a majority of the owners
// can tell that a link does not exist.
func (s shortener) find(ctx context.Context, name string) ([]byte, error) {
	entry, err := s.urls.Get(ctx, name, &quorate.ReadOptions{R: quorate.One})
	if err == nil && len(entry.Values) == 0 {
		entry, err = s.urls.Get(ctx, name, &quorate.ReadOptions{R: quorate.Quorum, Strict: true})
	}
	if err != nil {
		return nil, err
	}
	return entry.Value()
}

func (s shortener) post(w http.ResponseWriter, r *http.Request) error {
	url, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxURLSize))
	if err != nil || !urlPattern.Match(url) {
		http.Error(w, "post a URL: http://... or https://...", http.StatusBadRequest)
		return nil
	}
	name, err := s.store(r.Context(), url)
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusCreated)
	fmt.Fprintf(w, "/%s\n", name)
	return nil
}

func (s shortener) get(w http.ResponseWriter, r *http.Request) error {
	match := pathPattern.FindStringSubmatch(r.URL.Path)
	if match == nil {
		return quorate.ErrNotFound
	}
	name, wantsVisits := match[1], match[2] != ""
	url, err := s.find(r.Context(), name)
	if err != nil {
		return err
	}
	if wantsVisits {
		visits, err := s.visits.Get(r.Context(), name, nil)
		if err == nil {
			fmt.Fprintln(w, visits)
		}
		return err
	}
	if _, err := s.visits.Add(r.Context(), name, 1, &quorate.WriteOptions{W: quorate.One}); err != nil {
		log.Print(err) // The redirect matters more than the count.
	}
	http.Redirect(w, r, string(url), http.StatusFound)
	return nil
}

func (s shortener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	handle := s.get
	if r.Method == http.MethodPost {
		handle = s.post
	}
	if err := handle(w, r); errors.Is(err, quorate.ErrNotFound) {
		http.Error(w, "no such name", http.StatusNotFound)
	} else if err != nil {
		log.Print(err)
		http.Error(w, "the database is unavailable: try again", http.StatusServiceUnavailable)
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: shorten PORT HOST:PORT,...")
	}
	client, err := quorate.New(quorate.Config{Endpoints: strings.Split(os.Args[2], ",")})
	if err != nil {
		log.Fatal(err)
	}
	server := http.Server{
		Addr:        "127.0.0.1:" + os.Args[1],
		Handler:     shortener{client.Bucket("urls"), client.Counters("visits")},
		ReadTimeout: 10 * time.Second,
	}
	log.Fatal(server.ListenAndServe())
}
