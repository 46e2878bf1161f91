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
	Console Type = "console" // a user has submitted a form in the web console
	Dropped Type = "dropped"
	Start   Type = "start"
	Stop    Type = "stop"
)

// Result is the outcome for an event or a resource.
type Result string

// The possible values of Result.
const (
	Success Result = "success"
	Denied  Result = "denied"
	Failed  Result = "failed"
	Unknown Result = "unknown" // the change may have been made, as after a timeout
	Mixed   Result = "mixed"   // the resources of the event have different results
)

// ResultOf maps the error code of a change to a Result. NOT_CONTROLLER and similar codes map to
// Unknown, because a node also returns them if it loses leadership after writing the change, and
// its successor may still commit that change.
func ResultOf(code int16) Result {
	switch kerr.TypedErrorForCode(code) {
	case nil:
		return Success
	case kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed,
		kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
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

// Client identifies the principal and connection that caused an event.
type Client struct {
	Principal      string `json:"principal,omitempty"`
	Token          string `json:"token,omitempty"` // id of the delegation token that the client logged in with
	TokenRequester string `json:"token_requester,omitempty"`
	Address        string `json:"address,omitempty"`
	Port           int    `json:"port,omitempty"`
	Listener       string `json:"listener,omitempty"`
	ClientID       string `json:"client_id,omitempty"`
	// ForwardedBy and ForwardedFrom identify the broker that forwarded the request in an Envelope.
	ForwardedBy   string `json:"forwarded_by,omitempty"`
	ForwardedFrom string `json:"forwarded_from,omitempty"`
}

// Event is one line of the audit log. The Log sets Time, Sequence and Node, and truncates long
// strings outside of Resources.
type Event struct {
	Time     Time   `json:"time"`
	Node     int32  `json:"node"`
	Sequence uint64 `json:"sequence,omitempty"`
	Type     Type   `json:"type"`
	Result   Result `json:"result,omitempty"`
	Client

	Mechanism string `json:"mechanism,omitempty"`
	Claimed   string `json:"claimed,omitempty"` // the identity that a failed login claimed
	Again     bool   `json:"again,omitempty"`

	Request string `json:"request,omitempty"`
	// Automatic is set if the broker itself issued the request, for example to create a missing
	// topic.
	Automatic bool       `json:"automatic,omitempty"`
	Operation string     `json:"operation,omitempty"`
	Resources []Resource `json:"resources,omitempty"`
	Part      int        `json:"part,omitempty"`
	Parts     int        `json:"parts,omitempty"`
	// Omitted counts the resources that were left out of the audit log because the request was too
	// large. The counts are grouped by the resources' Result.
	Omitted map[Result]int `json:"omitted,omitempty"`

	Reason string `json:"reason,omitempty"`
	Times  int    `json:"times,omitempty"`
	Kind   string `json:"kind,omitempty"` // in a Dropped event, the category of the dropped events
}

// Resource is an object that an event is about, such as a topic. Its creator must pass every
// client-supplied string through [Clip].
type Resource struct {
	Type      string            `json:"type"`
	Name      string            `json:"name"`
	Partition *int32            `json:"partition,omitempty"`
	Values    map[string]string `json:"values,omitempty"`
	Settings  []Setting         `json:"settings,omitempty"`
	// OmittedSettings counts the settings that were left out to stay within MaxResourceBytes.
	OmittedSettings int    `json:"omitted_settings,omitempty"`
	Result          Result `json:"result,omitempty"`
	// Error is the name of the Kafka error code. The error message is not recorded, because it
	// could quote a secret.
	Error string `json:"error,omitempty"`
}

// Setting is the change of one setting or quota.
type Setting struct {
	Name      string  `json:"name"`
	Operation string  `json:"operation"`
	Value     *string `json:"value,omitempty"`
}

// Time is a time that is encoded in UTC with a fixed width, so that timestamps sort as strings.
type Time struct{ time.Time }

// MarshalJSON implements [json.Marshaler].
func (t Time) MarshalJSON() ([]byte, error) {
	return t.UTC().AppendFormat(nil, `"2006-01-02T15:04:05.000Z"`), nil
}

const (
	// maxTextBytes is the length at which strings in an event are truncated.
	maxTextBytes = 1024
	// MaxResourceBytes limits the size of one resource, and the total size of the resources in one
	// event. JSON escaping can expand a byte sixfold, which still keeps a line far below a topic's
	// default max.message.bytes.
	MaxResourceBytes = 32 << 10
	// fieldBytes is the approximate overhead of one field, in memory and in JSON.
	fieldBytes = 48
)

// Clip returns a copy of text that shares no memory with the request. A long text is truncated, and
// its original length is appended.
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

// Size estimates the size of the setting in bytes.
func (s *Setting) Size() int {
	size := 2*fieldBytes + len(s.Name)
	if s.Value != nil {
		size += len(*s.Value)
	}
	return size
}

// Size estimates the size of the resource in bytes.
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

// clip truncates the event's strings, except in Resources, and returns the event's estimated size.
func (e *Event) clip() (size int) {
	size = 8 * fieldBytes
	for _, text := range []*string{
		&e.Principal, &e.Token, &e.TokenRequester, &e.ClientID, &e.ForwardedBy, &e.Mechanism, &e.Claimed, &e.Request, &e.Reason,
	} {
		*text = Clip(*text)
		size += len(*text)
	}
	for i := range e.Resources {
		size += e.Resources[i].Size()
	}
	return size
}

// line encodes the event as JSON, without a newline. Invalid UTF-8 becomes U+FFFD.
func (e *Event) line() []byte {
	var plain bytes.Buffer
	encoder := json.NewEncoder(&plain)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(e); err != nil {
		panic(err) // cannot happen: an event contains only plain values
	}
	line := make([]byte, 0, plain.Len())
	for _, r := range strings.TrimSuffix(plain.String(), "\n") {
		// Escape all unprintable characters, even where JSON does not require it. Some readers
		// treat U+0085 as a line break, and terminals interpret other control characters, so a
		// client could otherwise forge what the reader sees.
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
