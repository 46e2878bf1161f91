package backupwire

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"gregor/internal/base/tagged"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// questionTag has a Question or an Answer as JSON. batchesTag has the batches of AskAppend,
	// which are so neither encoded nor copied.
	questionTag      = 26620
	batchesTag       = 26621
	maxQuestionBytes = 4 << 10
)

// ErrUnsupported means that a broker has ignored a request, or that another node would.
var ErrUnsupported = errors.New("the cluster runs Apache Kafka, or a release of gregor without backups")

// Kind says what a Question asks for.
type Kind string

// Each kind belongs to the function of the same name.
const (
	AskRestores    Kind = "restores"
	AskAppend      Kind = "append"
	AskHold        Kind = "hold"
	AskIsHeld      Kind = "is-held"
	AskRelease     Kind = "release"
	AskReadSecrets Kind = "read-secrets"
	AskCopy        Kind = "copy"
	AskJobs        Kind = "jobs"
)

// Question is a tagged field of DescribeCluster.
type Question struct {
	Kind  Kind
	Token string `json:",omitempty"`
	// Broker is the coordinating broker of Copy.
	Broker int32 `json:",omitempty"`

	// The other fields are the arguments of Append.
	TopicID     metadata.TextUUID `json:",omitzero"`
	Partition   int32             `json:",omitempty"`
	Label       string            `json:",omitempty"`
	From, Start int64             `json:",omitempty"`
	Batches     []byte            `json:"-"`
}

// Answer is a tagged field of the response. An error is in the response's own fields.
type Answer struct {
	// OldNode names a registered node that cannot restore.
	OldNode  string    `json:",omitempty"`
	Restores []Restore `json:",omitempty"`
	// TieredRestores is part of the answer to AskRestores.
	TieredRestores []string `json:",omitempty"`
	End            int64    `json:",omitempty"`
	// IsBehind means that End is below Question.From.
	IsBehind bool `json:",omitempty"`
	IsHeld   bool `json:",omitempty"`
	// WaitMs is how long the broker will refuse a hold.
	WaitMs  int64    `json:",omitempty"`
	Secrets *Secrets `json:",omitempty"`
	// Added and Kept are the results of AddSecrets.
	Added int      `json:",omitempty"`
	Kept  []string `json:",omitempty"`
	// Work has the jobs of Jobs, or the results of Copy unless that is pending or has failed.
	Work      json.RawMessage `json:",omitempty"`
	IsPending bool            `json:",omitempty"`
	Failure   string          `json:",omitempty"`
}

// IsAsked reports whether the tagged fields of a request have one of this package.
func IsAsked(tags *kmsg.Tags) bool { return tagged.Has(tags, questionTag) }

// QuestionIn returns the question of a request. Its batches point into the request.
func QuestionIn(req *kmsg.DescribeClusterRequest) (q Question, _ error) {
	text, _ := tagged.Value(&req.UnknownTags, questionTag)
	if len(text) > maxQuestionBytes || json.Unmarshal(text, &q) != nil {
		return q, errors.New("the request of gregor backup is too large, or cannot be read")
	}
	q.Batches, _ = tagged.Value(&req.UnknownTags, batchesTag)
	return q, nil
}

// Put stores the answer in the tagged fields of a response.
func (a Answer) Put(tags *kmsg.Tags) { put(tags, a) }

func put(tags *kmsg.Tags, value any) {
	text, _ := json.Marshal(value) // The types of this package can always be encoded.
	tags.Set(questionTag, text)
}

func ask(ctx context.Context, broker kmsg.Requestor, q Question) (Answer, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	put(&req.UnknownTags, q)
	if len(q.Batches) > 0 {
		req.UnknownTags.Set(batchesTag, q.Batches)
	}
	resp, err := req.RequestWith(ctx, broker)
	switch {
	case err != nil:
		return Answer{}, request.Transient(err)
	case resp.ErrorCode == kerr.UnsupportedVersion.Code:
		return Answer{}, ErrUnsupported
	case resp.ErrorCode == kerr.CorruptMessage.Code: // The same batches would be refused again.
		return Answer{}, request.ErrorOf(resp.ErrorCode, resp.ErrorMessage)
	case resp.ErrorCode != 0:
		return Answer{}, request.Answer(resp.ErrorCode, resp.ErrorMessage)
	}
	return answerIn(&resp.UnknownTags)
}

func answerIn(tags *kmsg.Tags) (a Answer, _ error) {
	text, found := tagged.Value(tags, questionTag)
	if !found {
		return a, ErrUnsupported
	}
	if err := json.Unmarshal(text, &a); err != nil {
		return a, fmt.Errorf("the broker's answer cannot be read: %w", err)
	}
	return a, nil
}
