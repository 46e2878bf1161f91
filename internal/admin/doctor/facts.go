package doctor

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
)

// facts are all that the checks know. The exported fields are metadata.json in a bundle.
type facts struct {
	ClusterID string    `json:"clusterId"`
	Time      time.Time `json:"time"`
	Brokers   []*broker `json:"brokers"`
	Topics    []*topic  `json:"topics"`
	Quorum    *quorum   `json:"quorum"` // nil: not known
	// Nodes have not told their problems as brokers: they are controllers, or wait at their start.
	Nodes []health.Node `json:"otherNodes,omitempty"`
	// OwnProblems are those of the certificates in --command-config.
	OwnProblems []health.Tally `json:"clientProblems,omitempty"`

	interval time.Duration // between the samples
	balance  *balance      // nil: not known
	gaps     []gap
}

// gap is something that could not be collected.
type gap struct {
	check   string
	subject string // "broker 1", `topic "a"`; "": the cluster
	reason  string
}

type broker struct {
	ID           int32          `json:"id"`
	Host         string         `json:"host"`
	Address      string         `json:"address"`
	Rack         *string        `json:"rack"`
	Fenced       bool           `json:"fenced"`
	Unreachable  string         `json:"unreachable,omitempty"` // why
	Samples      [2]sample      `json:"samples"`
	Transactions []transaction  `json:"transactions"` // that it coordinated between the samples; nil: not known
	Problems     []health.Tally `json:"problems,omitempty"`
	Tiered       []tieredLog    `json:"tieredPartitions,omitempty"` // that it leads

	toldProblems bool
	foreign      bool // a broker of another cluster answers at its address
	settings     settings
	ends         map[ident.TopicPartition]int64 // last stable offsets of the partitions that it leads, before the first sample
	refusals     map[string]string              // what /health and /ready said with status 503
	clock        *clock                         // nil: not known
	files        *fileUse                       // nil: not known
	pages        map[string][]byte              // by their names in a bundle
}

func (b *broker) String() string { return "broker " + strconv.Itoa(int(b.ID)) }

// sample is what changes on a broker.
type sample struct {
	Time   time.Time         `json:"time"` // when Dirs was read
	Dirs   []logDir          `json:"logDirs"`
	Groups map[string]*group `json:"groups"`
	Open   []openTransaction `json:"openTransactions"`

	tieredBytes map[ident.TopicPartition]int64 // on the disks, of each replica of a tiered topic
}

type topic struct {
	Name       string      `json:"name"`
	Partitions []partition `json:"partitions"`

	id       [16]byte
	settings settings
}

type partition struct {
	ident.TopicPartition
	Leader   int32   `json:"leader"`
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
}

// settings has no entry for a null value.
type settings map[string]string

func (s settings) number(name string) (int64, bool) {
	n, err := strconv.ParseInt(s[name], 10, 64)
	return n, err == nil
}

type quorum struct {
	Leader int32   `json:"leader"` // -1: none answered
	Voters []voter `json:"voters"`
}

type voter struct {
	ID         int32 `json:"id"`
	EndOffset  int64 `json:"logEndOffset"`
	CaughtUpMs int64 `json:"lastCaughtUpTimestamp"` // by the leader's clock; -1: never
}

type logDir struct {
	Path       string `json:"path"`
	Offline    bool   `json:"offline"`
	TotalBytes int64  `json:"totalBytes"` // not positive: not known
	FreeBytes  int64  `json:"usableBytes"`
	LogBytes   int64  `json:"logBytes"`
}

type group struct {
	Type      string     `json:"type"`
	State     string     `json:"state"`
	Positions []position `json:"offsets"`

	assigned map[string]bool // topics that members read; nil: not known
}

// position is a committed offset, or the start offset of a share group.
type position struct {
	ident.TopicPartition
	Offset int64 `json:"offset"`
}

// openTransaction is a transaction as a partition knows it.
type openTransaction struct {
	ident.TopicPartition
	ProducerID  int64 `json:"producerId"`
	StartOffset int64 `json:"startOffset"`
	LastWriteMs int64 `json:"lastTimestamp"`
}

// transaction is an unfinished transaction as its coordinator knows it.
type transaction struct {
	ID         string                 `json:"transactionalId"`
	ProducerID int64                  `json:"producerId"`
	StartMs    int64                  `json:"startTimestamp"`
	TimeoutMs  int64                  `json:"timeoutMs"`
	Partitions []ident.TopicPartition `json:"partitions"`
}

// clock is how far a broker's clock is ahead of this machine's. It is a range, because the answer takes time.
type clock struct{ atLeast, atMost time.Duration }

type fileUse struct{ open, limit float64 }

// topic returns nil for a topic that the metadata did not have.
func (f *facts) topic(name string) *topic {
	i, found := slices.BinarySearchFunc(f.Topics, name, func(t *topic, name string) int { return cmp.Compare(t.Name, name) })
	if !found {
		return nil
	}
	return f.Topics[i]
}

// ledBy lists the partitions that a broker leads, in order.
func (f *facts) ledBy(b *broker) (led []ident.TopicPartition) {
	for _, t := range f.Topics {
		for _, p := range t.Partitions {
			if p.Leader == b.ID {
				led = append(led, p.TopicPartition)
			}
		}
	}
	return led
}
