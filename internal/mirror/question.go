package mirror

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"

	"gregor/internal/base/tagged"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// questionTag is the tagged field of DescribeCluster that has a Question or an Answer. A
	// question is its kind, a space, and JSON. An answer is JSON.
	questionTag      = 26601
	maxKindBytes     = 32
	maxQuestionBytes = 8 << 20
)

// Kind says what a Question asks for.
type Kind string

// The first two kinds need DescribeConfigs on the cluster, and Describe on a topic for its offsets.
// The others need Alter, because they make the broker connect to another cluster, or change
// something.
const (
	// AskStatus asks for all mirrors, or for the one named, with the partitions that the broker
	// leads.
	AskStatus Kind = "status"
	// AskLogs is like AskStatus, but for the named topics, whether or not they are mirrored. With
	// the name of a mirror, it also has the lag and the size of that mirror's copies.
	AskLogs Kind = "logs"
	// AskProbe makes the broker check that it can read the source of a definition.
	AskProbe Kind = "probe"
	// AskFormer makes the broker ask the source of a definition for the mirror that is reversed.
	AskFormer Kind = "former"
	// AskEnds makes the broker ask the source where the logs of a mirror end.
	AskEnds Kind = "ends"
	// AskRound makes the broker copy all topics, settings, ACLs, offsets and schemas now.
	AskRound Kind = "round"
	// AskEndImport makes the broker let the schema registry take registrations again.
	AskEndImport Kind = "end-import"
)

// Question is what a tool asks one broker.
type Question struct {
	Kind Kind `json:"-"`
	// ID stays the same while the tool asks again for an answer that is pending.
	ID     string
	Mirror string `json:",omitempty"`
	// Topics limits the answer to AskStatus or AskLogs. For AskProbe it has the topics that are
	// about to be reversed, and for AskEnds the open topics to include.
	Topics     []string         `json:",omitempty"`
	Definition *metadata.Mirror `json:",omitempty"`
	// IsFailover is for AskEndImport.
	IsFailover bool `json:",omitempty"`
}

// Answer is the answer of one broker.
type Answer struct {
	// IsPending means that the broker is still at work. A source may be slower than the timeout of
	// the tool's requests.
	IsPending bool   `json:",omitempty"`
	Error     string `json:",omitempty"`
	// IsUnready means that the error will pass, or that another broker must be asked.
	IsUnready bool `json:",omitempty"`
	// Offset is how far the broker had applied the metadata, and Responsible is the broker that
	// copies everything but the records.
	Offset      int64
	Responsible int32
	// Revision belongs to the mirror that AskStatus names; see [metadata.MirrorRevisionKey].
	Revision int64    `json:",omitempty"`
	Mirrors  []Mirror `json:",omitempty"`
	Probe    *Probe   `json:",omitempty"`
	Ends     []End    `json:",omitempty"`
	Round    *Round   `json:",omitempty"`
}

// Probe is what a broker has found at a source.
type Probe struct {
	ClusterID string
	Topics    []SourceTopic
	// UnmatchedTopics and UnmatchedGroups are the entries of the selections that match nothing.
	UnmatchedTopics, UnmatchedGroups []string
	TakenTopics                      []string // see [Round]
	// MayOpenCopies is set if the source has an authorizer, and this cluster opens a topic without
	// ACLs to everybody. The source does not tell whether it does that too.
	MayOpenCopies bool
	// OpensCopies is set if the source has an authorizer, and this cluster has none.
	OpensCopies bool
}

// SourceTopic is a topic of the source.
type SourceTopic struct {
	Name       string
	ID         metadata.TextUUID
	Partitions int32
	// Epoch is the highest leader epoch of the partitions.
	Epoch int32
}

// End is where a log of the source ends.
type End struct {
	ident.TopicPartition
	// Offset is the high watermark. Stable is lower while a transaction is open.
	Offset, Stable int64
	Error          string `json:",omitempty"`
}

// ErrUnsupported means that a broker has ignored a question.
var ErrUnsupported = errors.New("it runs Apache Kafka, or a release of gregor without mirrors")

// Ask puts a question to a broker, and waits for the answer.
func Ask(ctx context.Context, broker kmsg.Requestor, q Question) (Answer, error) {
	q.ID = rand.Text()
	text, _ := json.Marshal(q) // The fields can always be encoded.
	text = append([]byte(q.Kind+" "), text...)
	for {
		req := kmsg.NewPtrDescribeClusterRequest()
		req.UnknownTags.Set(questionTag, text)
		resp, err := req.RequestWith(ctx, broker)
		if err != nil {
			return Answer{}, err
		}
		a, err := answerIn(resp, q.Kind)
		if err != nil || !a.IsPending {
			return a, err
		}
	}
}

func answerIn(resp *kmsg.DescribeClusterResponse, kind Kind) (a Answer, err error) {
	text, found := tagged.Value(&resp.UnknownTags, questionTag)
	switch {
	case resp.ErrorCode == kerr.ClusterAuthorizationFailed.Code:
		return a, &Denied{Needs: kind.Needs()}
	case resp.ErrorCode != 0:
		return a, kerr.ErrorForCode(resp.ErrorCode)
	case !found:
		return a, ErrUnsupported
	}
	if err := json.Unmarshal(text, &a); err != nil {
		return a, fmt.Errorf("the answer cannot be read: %w", err)
	}
	switch {
	case a.IsUnready:
		return a, errors.New(a.Error)
	case a.Error != "":
		return a, Failure(a.Error)
	}
	return a, nil
}

// Failure is the error of a question that the broker has worked on, such as a refusal of the
// source.
type Failure string

func (f Failure) Error() string { return string(f) }

// Denied is the error of a question that the user may not ask.
type Denied struct{ Needs kmsg.ACLOperation }

func (d *Denied) Error() string {
	if d.Needs == kmsg.ACLOperationAlter {
		return "the user needs Alter on the cluster"
	}
	return "the user needs DescribeConfigs on the cluster"
}

// Needs returns the operation on the cluster that a question of this kind requires.
func (k Kind) Needs() kmsg.ACLOperation {
	if k == AskStatus || k == AskLogs {
		return kmsg.ACLOperationDescribeConfigs
	}
	return kmsg.ACLOperationAlter
}

// KindIn returns the kind of the question in the tagged fields of a request. It decodes nothing
// else, because the sender's permission is not known yet.
func KindIn(tags *kmsg.Tags) (kind Kind, isAsked bool) {
	text, isAsked := tagged.Value(tags, questionTag)
	name, _, _ := bytes.Cut(text[:min(len(text), maxKindBytes)], []byte(" "))
	return Kind(name), isAsked
}

// QuestionIn returns the question in the tagged fields of a request.
func QuestionIn(tags *kmsg.Tags) (q Question, _ error) {
	text, _ := tagged.Value(tags, questionTag)
	q.Kind, _ = KindIn(tags)
	if len(text) > maxQuestionBytes || json.Unmarshal(text[len(q.Kind):], &q) != nil {
		return q, errors.New("the question about mirrors is too large, or cannot be read")
	}
	return q, nil
}

// Put stores the answer in the tagged fields of a response.
func (a Answer) Put(tags *kmsg.Tags) {
	text, _ := json.Marshal(a) // The fields can always be encoded.
	tags.Set(questionTag, text)
}
