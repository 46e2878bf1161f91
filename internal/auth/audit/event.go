package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Type is the kind of an event.
type Type string

// The types of events.
const (
	Login   Type = "login"
	Denial  Type = "denial"
	Change  Type = "change"
	Console Type = "console" // a person has sent a form of the console
	Dropped Type = "dropped"
	Start   Type = "start"
	Stop    Type = "stop"
)

// Result is the outcome for an event or a resource.
type Result string

// The results.
const (
	Success Result = "success"
	Denied  Result = "denied"
	Failed  Result = "failed"
	Unknown Result = "unknown" // the change may have been made, as after a timeout
	Mixed   Result = "mixed"   // the resources of the event have different results
)

// ResultOf returns what an error code says about a change. A node that loses its role after it has written a change answers as if it
// never had the role, and its successor may commit the change.
func ResultOf(code int16) Result {
	switch kerr.TypedErrorForCode(code) {
	case nil:
		return Success
	case kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
		kerr.DelegationTokenAuthorizationFailed, kerr.DelegationTokenOwnerMismatch, kerr.DelegationTokenRequestNotAllowed:
		return Denied
	case kerr.RequestTimedOut, kerr.NetworkException, kerr.UnknownServerError, kerr.KafkaStorageError, kerr.NotEnoughReplicasAfterAppend,
		kerr.NotController, kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.NotLeaderForPartition:
		return Unknown
	}
	return Failed
}

// Changed reports whether a change with this result was made, or may have been made.
func (r Result) Changed() bool { return r != Denied && r != Failed }

// Client says who caused an event, and from where.
type Client struct {
	Principal      string `json:"principal,omitempty"`
	Token          string `json:"token,omitempty"` // the id of the delegation token of its login
	TokenRequester string `json:"token_requester,omitempty"`
	Address        string `json:"address,omitempty"`
	Port           int    `json:"port,omitempty"`
	Listener       string `json:"listener,omitempty"`
	ClientID       string `json:"client_id,omitempty"`
	// The broker that has sent the request in an Envelope.
	ForwardedBy   string `json:"forwarded_by,omitempty"`
	ForwardedFrom string `json:"forwarded_from,omitempty"`
}

// Event is one line of the audit log. The Log sets Time, Sequence and Node, and shortens the texts that are not in Resources.
type Event struct {
	Time     Time   `json:"time"`
	Node     int32  `json:"node"`
	Sequence uint64 `json:"sequence,omitempty"`
	Type     Type   `json:"type"`
	Result   Result `json:"result,omitempty"`
	Client

	Mechanism string `json:"mechanism,omitempty"`
	Claimed   string `json:"claimed,omitempty"` // who the client of a failed login said it is
	Again     bool   `json:"again,omitempty"`

	Request   string     `json:"request,omitempty"`
	Automatic bool       `json:"automatic,omitempty"` // the broker has sent the request, because something was missing
	Operation string     `json:"operation,omitempty"`
	Resources []Resource `json:"resources,omitempty"`
	Part      int        `json:"part,omitempty"`
	Parts     int        `json:"parts,omitempty"`
	// Omitted counts the resources of a very large request that no part lists.
	Omitted map[Result]int `json:"omitted,omitempty"`

	Reason string `json:"reason,omitempty"`
	Times  int    `json:"times,omitempty"`
	Kind   string `json:"kind,omitempty"` // of the events that were dropped
}

// Resource is one thing that an event is about. Whoever makes it passes each text of a client through [Clip].
type Resource struct {
	Type      string            `json:"type"`
	Name      string            `json:"name"`
	Partition *int32            `json:"partition,omitempty"`
	Values    map[string]string `json:"values,omitempty"`
	Settings  []Setting         `json:"settings,omitempty"`
	// OmittedSettings counts the settings for which MaxResourceBytes left no room.
	OmittedSettings int    `json:"omitted_settings,omitempty"`
	Result          Result `json:"result,omitempty"`
	Error           string `json:"error,omitempty"` // the name of Kafka's error; its message could quote a secret
}

// Setting is the change of one setting or quota.
type Setting struct {
	Name      string  `json:"name"`
	Operation string  `json:"operation"`
	Value     *string `json:"value,omitempty"`
}

// Time is written in UTC, with a fixed number of digits, so that its texts sort.
type Time struct{ time.Time }

// MarshalJSON implements [json.Marshaler].
func (t Time) MarshalJSON() ([]byte, error) {
	return t.UTC().AppendFormat(nil, `"2006-01-02T15:04:05.000Z"`), nil
}

const (
	// maxTextBytes is how much of one text an event keeps.
	maxTextBytes = 1024
	// MaxResourceBytes bounds the size of a resource, and that of the resources of one event. JSON needs up to six bytes for one, so a
	// line stays far below the default limit of a topic.
	MaxResourceBytes = 32 << 10
	// fieldBytes is about what a field needs beside its text, in memory and in JSON.
	fieldBytes = 48
)

// Clip returns a copy of a text that shares no memory with a request. A long text is cut, and then ends with its length.
func Clip(text string) string {
	if len(text) <= maxTextBytes {
		return strings.Clone(text)
	}
	end := maxTextBytes
	for end > maxTextBytes-utf8.UTFMax && !utf8.RuneStart(text[end]) {
		end--
	}
	return fmt.Sprintf("%s...(%d bytes)", text[:end], len(text))
}

// Size estimates the bytes of a setting.
func (s *Setting) Size() int {
	size := 2*fieldBytes + len(s.Name)
	if s.Value != nil {
		size += len(*s.Value)
	}
	return size
}

// Size estimates the bytes of a resource.
func (r *Resource) Size() int {
	size := 3*fieldBytes + len(r.Name)
	for _, value := range r.Values {
		size += fieldBytes + len(value)
	}
	for i := range r.Settings {
		size += r.Settings[i].Size()
	}
	return size
}

// clip shortens the texts of the event itself, and estimates its bytes.
func (e *Event) clip() (size int) {
	size = 8 * fieldBytes
	for _, text := range []*string{&e.Principal, &e.Token, &e.TokenRequester, &e.ClientID, &e.ForwardedBy, &e.Mechanism, &e.Claimed, &e.Request, &e.Reason} {
		*text = Clip(*text)
		size += len(*text)
	}
	for i := range e.Resources {
		size += e.Resources[i].Size()
	}
	return size
}

// line returns the JSON of an event, without a line end. Bytes that are not UTF-8 become U+FFFD. All characters that do not print are
// escaped, also those that JSON allows, because some readers end a line at U+0085, and terminals obey others.
func (e *Event) line() []byte {
	var plain bytes.Buffer
	encoder := json.NewEncoder(&plain)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(e); err != nil {
		panic(err) // an event has only texts and integers
	}
	line := make([]byte, 0, plain.Len())
	for _, r := range strings.TrimSuffix(plain.String(), "\n") {
		if unicode.IsPrint(r) {
			line = utf8.AppendRune(line, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			line = fmt.Appendf(line, `\u%04x`, unit)
		}
	}
	return line
}
