package replica

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Remote is a connection to another broker's inter-broker listener. Requests are sent in the order of the calls, and responses
// come in that order. Each done is called exactly once, on any goroutine, with an error when the connection is broken; it must
// return soon.
type Remote interface {
	// SendFetch sends a Fetch. The records of the response are valid until release, which the receiver of done calls once;
	// release is nil with an error.
	SendFetch(req *kmsg.FetchRequest, done func(resp *kmsg.FetchResponse, release func(), err error))
	// Send sends any other request.
	Send(req kmsg.Request, done func(kmsg.Response, error))
	// LacksTiering reports whether the broker runs a version without tiered storage.
	LacksTiering() bool
	Close()
}

// Fetching is the configuration of followers: the replica.fetch.* keys.
type Fetching struct {
	Fetchers      int           // num.replica.fetchers: connections to one leader
	Wait          time.Duration // replica.fetch.wait.max.ms: longest wait of a fetch for records
	MinBytes      int32         // replica.fetch.min.bytes
	MaxBytes      int32         // replica.fetch.response.max.bytes
	PartitionMax  int32         // replica.fetch.max.bytes, of one partition
	Backoff       time.Duration // replica.fetch.backoff.ms: longest pause after a failure
	SocketTimeout time.Duration // replica.socket.timeout.ms: the connection is closed after so long without an answer
	// WaitIsDefault says that nobody has configured Wait, so that an idle follower may wait longer: see fetcher_idle.go.
	WaitIsDefault bool
	// FromLastTiered is follower.fetch.last.tiered.offset.enable: an empty replica skips all records that the remote tier has.
	FromLastTiered bool
}

// DefaultFetching returns Kafka's defaults.
func DefaultFetching() Fetching {
	return Fetching{Fetchers: 1, Wait: 500 * time.Millisecond, MinBytes: 1, MaxBytes: 10 << 20, PartitionMax: 1 << 20,
		Backoff: time.Second, SocketTimeout: 30 * time.Second}
}
