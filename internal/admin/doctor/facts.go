package doctor

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/mirror"
	"gregor/internal/network/refusal"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
)

// facts is the input of all checks. Its exported fields are written to metadata.json in a support
// bundle.
type facts struct {
	ClusterID string    `json:"clusterId"`
	Time      time.Time `json:"time"`
	Brokers   []*broker `json:"brokers"`
	Topics    []*topic  `json:"topics"`
	Quorum    *quorum   `json:"quorum"` // Quorum is nil if unknown.
	// Nodes contains the problems of controllers, and of brokers that are still starting.
	Nodes []health.Node `json:"otherNodes,omitempty"`
	// OwnProblems contains the problems of the client's certificates in --command-config.
	OwnProblems []health.Tally `json:"clientProblems,omitempty"`

	seed       string      // the bootstrap address from which the cluster was read
	otherSeeds []otherSeed // the bootstrap addresses that lead to other clusters

	interval time.Duration // interval is the time between the two samples.
	balance  *balance      // nil if no plan for balancing the replicas could be computed
	gaps     []gap
}

// otherSeed is a bootstrap address of a cluster that the doctor does not check.
type otherSeed struct{ address, clusterID string }

// gap records that a check is incomplete because a fact could not be collected.
type gap struct {
	check   string
	subject string // subject is, for example, "broker 1". It is empty for the whole cluster.
	reason  string
}

type broker struct {
	ID          int32     `json:"id"`
	Host        string    `json:"host"`
	Address     string    `json:"address"`
	Rack        *string   `json:"rack"`
	Fenced      bool      `json:"fenced"`
	Unreachable string    `json:"unreachable,omitempty"` // why the doctor could not reach it, or ""
	Samples     [2]sample `json:"samples"`
	// Transactions lists the unfinished transactions that the broker coordinates, or is nil if they
	// are unknown. The doctor reads them between taking Samples[0] and Samples[1].
	Transactions []transaction  `json:"transactions"`
	Problems     []health.Tally `json:"problems,omitempty"`
	Refusals     refusal.Answer `json:"refusals,omitzero"`
	// Tiered describes the tiered partitions that the broker leads.
	Tiered []tieredLog `json:"tieredPartitions,omitempty"`
	// Mirrors has all mirrors, with the partitions that the broker leads.
	Mirrors []mirror.Mirror `json:"mirrors,omitempty"`

	reportedProblems bool
	foreign          bool // foreign is set if the address leads to another cluster's broker.
	settings         settings
	notReady         map[string]string // notReady holds the 503 responses of /health and /ready.
	clock            *clockOffset      // The offset of the broker's clock, or nil if unknown.
	files            *fileUse          // the number of open files and its limit, or nil if unknown
	pages            map[string][]byte // HTTP responses, by their file name in the support bundle
}

func (b *broker) String() string { return "broker " + strconv.Itoa(int(b.ID)) }

// sample is one reading of a broker's state. The doctor takes two, to see what changes.
type sample struct {
	Time   time.Time         `json:"time"` // when Dirs was read
	Dirs   []logDir          `json:"logDirs"`
	Groups map[string]*group `json:"groups"`
	Open   []openTransaction `json:"openTransactions"`

	tieredBytes map[ident.TopicPartition]int64 // tieredBytes is the local size of each tiered replica.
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

// settings maps setting names to values. Null values are omitted.
type settings map[string]string

func (s settings) number(name string) (int64, bool) {
	n, err := strconv.ParseInt(s[name], 10, 64)
	return n, err == nil
}

type quorum struct {
	Leader int32   `json:"leader"` // Leader is -1 if no active controller responded.
	Voters []voter `json:"voters"`
}

type voter struct {
	ID         int32 `json:"id"`
	EndOffset  int64 `json:"logEndOffset"`
	CaughtUpMs int64 `json:"lastCaughtUpTimestamp"` // CaughtUpMs uses the leader's clock. -1 means never.
}

type logDir struct {
	Path       string `json:"path"`
	Offline    bool   `json:"offline"`
	TotalBytes int64  `json:"totalBytes"` // TotalBytes is zero or negative if unknown.
	FreeBytes  int64  `json:"usableBytes"`
	LogBytes   int64  `json:"logBytes"`
}

type group struct {
	Type      string         `json:"type"`
	State     string         `json:"state"`
	Positions []lag.Position `json:"offsets"`

	assigned map[string]bool // assigned holds the topics that members read, or nil if unknown.
	lags     []lag.Lag       // one for each position; only in the first sample
	protocol string          // the assignor of a classic group
}

// openTransaction is an open transaction as reported by a partition leader.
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

// clockOffset is how far a broker's clock is ahead of the local clock. It is a range, because the
// broker read its clock at some point during the request.
type clockOffset struct{ atLeast, atMost time.Duration }

type fileUse struct{ open, limit float64 }

// topic returns the named topic, or nil if the metadata did not list it.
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
