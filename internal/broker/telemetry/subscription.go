// Package telemetry receives the metrics that clients push (KIP-714), and keeps the latest push of
// each client in bounded memory.
//
// A [Subscription] selects clients and metrics. A [Receiver] merges the subscriptions that match a
// client, and answers the client's requests. Pushes are stored encoded, and [Push.Values] decodes
// them on demand. Callers pass in the current time.
package telemetry

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"

	"gregor/internal/base/pattern"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// Subscription says which clients push which metrics, and how often.
type Subscription struct {
	metrics    []string // prefixes of metric names; "*" selects all metrics
	intervalMs int32
	match      map[string]func() *pattern.Program // for each client label, the pattern that its value must match
}

// ParseSubscription parses the configuration of a client-metrics resource. Its regular expressions
// are compiled on first use, so that compiling does not delay metadata updates. They are not
// checked against the size limits, which the controller applies only to new settings.
func ParseSubscription(props map[string]string) (Subscription, error) {
	v, err := config.ClientMetrics(props)
	if err != nil {
		return Subscription{}, err
	}
	s := Subscription{v.List("metrics"), v.Int32("interval.ms"), map[string]func() *pattern.Program{}}
	for _, pair := range v.List("match") {
		label, text, _ := strings.Cut(pair, "=")
		parsed, err := pattern.ParseStored(strings.TrimSpace(text))
		if err != nil {
			return Subscription{}, fmt.Errorf("the pattern for %s is invalid: %w", label, err)
		}
		s.match[strings.TrimSpace(label)] = sync.OnceValue(parsed.Compile)
	}
	return s, nil
}

// Client contains the identity of a client, against which subscriptions are matched.
type Client struct {
	Instance                             metadata.UUID
	ID, Software, Version, Address, Port string
	Principal                            string
}

// maxMatchSteps limits the work of matching a pattern against a label such as the client id, which
// a client can make very long. The limit is enough for any valid pattern and a label of 300
// characters. A label that needs more steps does not match.
const maxMatchSteps = 300 * 4 * pattern.MaxCost

func (s *Subscription) matches(c *Client) bool {
	labels := map[string]string{
		"client_instance_id": c.Instance.String(), "client_id": c.ID, "client_software_name": c.Software,
		"client_software_version": c.Version, "client_source_address": c.Address, "client_source_port": c.Port,
	}
	for label, program := range s.match {
		matches, _ := program().Matcher().MatchesWithin(labels[label], maxMatchSteps)
		if !matches {
			return false
		}
	}
	return true
}

// defaultIntervalMs is how often a client that matches no subscription repeats
// GetTelemetrySubscriptions.
const defaultIntervalMs = 300_000

// demand is the union of all subscriptions that match one client. Its id is the subscription id
// that the client gets, and is the same on every broker.
type demand struct {
	id         int32
	metrics    []string
	intervalMs int32
}

func demandFor(c *Client, all []Subscription) demand {
	o := demand{intervalMs: defaultIntervalMs}
	for _, s := range all {
		if s.matches(c) {
			o.metrics, o.intervalMs = append(o.metrics, s.metrics...), min(o.intervalMs, s.intervalMs)
		}
	}
	slices.Sort(o.metrics)
	o.metrics = slices.Compact(o.metrics)
	if slices.Contains(o.metrics, "*") {
		o.metrics = []string{"*"}
	}
	o.id = int32(crc32.ChecksumIEEE(fmt.Appendf(nil, "%q %d %s", o.metrics, o.intervalMs, c.Instance)))
	return o
}
