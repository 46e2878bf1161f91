package refusal

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"

	"gregor/internal/base/words"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The limits of a row.
const (
	maxIDBytes      = 100
	maxNameBytes    = 255 // more than the longest name of a topic
	maxMessageBytes = 400
	maxHosts        = 5
)

// Key identifies a row. Whatever the node does not know about a refusal is empty.
type Key struct {
	Reason   Reason   `json:"reason"`
	ClientID string   `json:"clientId"`
	User     string   `json:"user"` // a principal, such as "User:alice"
	Resource Resource `json:"resource,omitzero"`
	Request  string   `json:"request,omitempty"` // the name of the API
	Version  int16    `json:"version,omitempty"` // the version of the request; set only for OldClient
}

// Resource is the topic, group or other object that a client wanted to use.
type Resource struct {
	Type kmsg.ACLResourceType `json:"type"`
	Name string               `json:"name"`
}

// Topic returns the resource for a topic.
func Topic(name string) Resource { return Resource{kmsg.ACLResourceTypeTopic, name} }

// IsTopic reports whether the resource is a topic.
func (r Resource) IsTopic() bool { return r.Type == kmsg.ACLResourceTypeTopic }

// Noun returns the type of the resource in words, such as "transactional id".
func (r Resource) Noun() string {
	return strings.ReplaceAll(strings.ToLower(r.Type.String()), "_", " ")
}

// PrintableID returns a client id as the table has it.
func PrintableID(id string) string { return words.Printable(id, maxIDBytes) }

// IsExact reports whether a row surely has the name of a user or resource as it really is. The
// table cuts long names, and replaces the characters that are not printable.
func IsExact(name string) bool {
	return len(name) <= maxNameBytes && !strings.ContainsRune(name, unicode.ReplacementChar)
}

func (k Key) printable() Key {
	k.ClientID = PrintableID(k.ClientID)
	k.User = words.Printable(k.User, maxNameBytes)
	k.Resource.Name = words.Printable(k.Resource.Name, maxNameBytes)
	return k
}

// clone returns a key that shares no memory with a request.
func (k Key) clone() Key {
	k.ClientID = strings.Clone(k.ClientID)
	k.User = strings.Clone(k.User)
	k.Resource.Name = strings.Clone(k.Resource.Name)
	return k
}

// Event is one refusal. Its strings may lie in a buffer that is reused after [Table.Note].
type Event struct {
	Key
	Host    string // the client's address, with or without Java's leading slash
	Message string
	// Silent is set if the client gets no answer, because it produces with acks=0.
	Silent bool
}

// Row sums up the refusals that have the same key.
type Row struct {
	Key
	Count int64 `json:"count"`
	// Since is the time from which the refusals have followed each other within maxPause.
	Since   time.Time `json:"since"`
	Last    time.Time `json:"last"`
	Message string    `json:"message"`          // of the last refusal
	Silent  bool      `json:"silent,omitempty"` // of the last refusal; see Event
	Hosts   []string  `json:"hosts"`            // the most recent addresses of the client
}

// maxPause returns the longest pause within a series of refusals. Each change of a leader can cause
// Unavailable and Sequence. Their pause is short, so that a rolling restart is not one series. A
// producer that is really stuck tries again about once a second.
func (r *Row) maxPause() time.Duration {
	if r.Reason == Unavailable || r.Reason == Sequence {
		return 10 * time.Second
	}
	return time.Minute
}

// GoesOn reports whether the row's series of refusals has lasted over a minute, and has not ended.
func (r *Row) GoesOn(now time.Time) bool {
	return now.Sub(r.Last) <= r.maxPause() && r.Last.Sub(r.Since) > time.Minute
}

func (r *Row) add(e Event, now time.Time) {
	if now.Sub(r.Last) > r.maxPause() {
		r.Since = now
	}
	r.Count++
	r.Last = now
	r.Silent = e.Silent
	if e.Message != r.Message {
		r.Message = strings.Clone(words.Printable(e.Message, maxMessageBytes))
	}
	r.addHost(strings.TrimPrefix(e.Host, "/"))
}

// addHost replaces r.Hosts instead of changing the slice, because copies of the row share it.
func (r *Row) addHost(host string) {
	if !slices.Contains(r.Hosts, host) {
		kept := r.Hosts[max(len(r.Hosts)+1-maxHosts, 0):]
		r.Hosts = slices.Concat(kept, []string{strings.Clone(host)})
	}
}

func newestFirst(a, b Row) int {
	return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.Resource.Name, b.Resource.Name), cmp.Compare(a.ClientID, b.ClientID))
}

// Merge combines the rows that have the same key, such as those of several brokers. It returns the
// newest row first.
func Merge(rows []Row) []Row {
	var merged []Row
	positions := map[Key]int{}
	for _, r := range slices.SortedFunc(slices.Values(rows), newestFirst) {
		i, found := positions[r.Key]
		if !found {
			positions[r.Key] = len(merged)
			merged = append(merged, r)
			continue
		}
		merged[i].addOlder(r)
	}
	return merged
}

func (r *Row) addOlder(older Row) {
	r.Count += older.Count
	if older.Since.Before(r.Since) && r.Since.Sub(older.Last) <= r.maxPause() {
		r.Since = older.Since
	}
	for _, host := range older.Hosts {
		if len(r.Hosts) < maxHosts {
			r.addHost(host)
		}
	}
}
