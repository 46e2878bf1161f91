package doctor

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/auth/tls"
)

// Options say how the doctor reaches a cluster, and how long it looks.
type Options struct {
	Seeds []string
	// Connect returns a client of one address, with the user's login. It must not connect before the first request.
	Connect func(address string, options ...kgo.Opt) (*kgo.Client, error)
	// TLS is for HTTP listeners with https, and for CheckCertificates.
	TLS func() (*tls.Client, error)
	// Explain says in one line, without a full stop, why a request failed.
	Explain func(error) string

	Interval          time.Duration // between the two samples
	Timeout           time.Duration // of each request
	CheckCertificates bool          // the listener has TLS; look at the certificates of both sides
	ForBundle         bool          // also collect logs and profiles
	Progress          io.Writer
	// Early, if not nil, gets what is found before the interval. Checks that it calls ok may not have run yet.
	Early func(Report)
}

// Run checks a cluster. It fails only with a NoBrokerError, or if ctx ends.
func Run(ctx context.Context, o Options) (Report, error) {
	c := &collector{Options: o}
	f, err := c.collect(ctx, o.Seeds)
	if err != nil {
		return Report{}, err
	}
	r := judge(f)
	if o.ForBundle {
		r.Bundle = bundleOf(f)
	}
	return r, nil
}

// NoBrokerError says for each bootstrap address why it did not answer. Its lines have text from the cluster, which is not escaped.
type NoBrokerError struct{ Lines []string }

func (e *NoBrokerError) Error() string { return "no broker answered:\n" + strings.Join(e.Lines, "\n") }

// Bundle is what a run has seen, for somebody who helps.
type Bundle struct {
	Time time.Time
	// Files has the bytes of each file, or a value to write as JSON. Paths are made of constants and numbers only.
	Files   map[string]any
	Missing []string // why parts are missing
}

func bundleOf(f *facts) *Bundle {
	topics := map[string]settings{}
	for _, t := range f.Topics {
		topics[t.Name] = t.settings
	}
	files := map[string]any{"metadata.json": f, "topic-settings.json": topics}
	for _, b := range f.Brokers {
		dir := fmt.Sprintf("brokers/%d/", b.ID)
		if b.settings != nil {
			files[dir+"settings.json"] = b.settings
		}
		for name, page := range b.pages {
			files[dir+name] = page
		}
	}
	return &Bundle{Time: f.Time, Files: files, Missing: gapsOf(f, inBundle)}
}
