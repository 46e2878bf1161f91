package doctor

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"
)

// Options configures how the doctor connects to a cluster, and how long it observes.
type Options struct {
	Seeds []string
	// Connect returns a client for the given address, with the user's credentials. The client must
	// not dial until its first request.
	Connect func(address string, options ...kgo.Opt) (*kgo.Client, error)
	// TLS returns the TLS settings for connections to HTTPS listeners, and for CheckCertificates.
	TLS func() (*tls.Client, error)
	// Login is the user's name and password, if it has one. A bundle needs it for the brokers'
	// logs.
	Login sasl.Credentials
	// Explain says in one line, without a full stop, why a request failed.
	Explain func(error) string

	// Interval is the time between the doctor's two readings of the cluster's state.
	Interval          time.Duration
	Timeout           time.Duration // Timeout limits each request.
	CheckCertificates bool          // CheckCertificates checks broker and client certificates. It needs TLS.
	ForBundle         bool          // ForBundle also collects logs and profiles for Report.Bundle.
	Progress          io.Writer
	// Early, if not nil, receives a preliminary report after the first of the doctor's two readings
	// of the cluster's state. In this report, a check that has not run yet may appear as ok.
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

// NoBrokerError reports that no bootstrap address responded. Lines gives the reason for each
// address, and may contain unescaped text from the cluster.
type NoBrokerError struct{ Lines []string }

func (e *NoBrokerError) Error() string { return "no broker answered:\n" + strings.Join(e.Lines, "\n") }

// Bundle contains the collected data, to be shared with someone who helps diagnose the cluster.
type Bundle struct {
	Time time.Time
	// Files maps each path to the file's bytes, or to a value to encode as JSON. Paths consist only
	// of constants and numbers, so they are safe to use in an archive.
	Files   map[string]any
	Missing []string // explains each piece of data that could not be collected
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
