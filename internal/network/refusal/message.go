package refusal

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/tagged"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// refusalsTag is a private tagged field of DescribeCluster. In a request it asks for the broker's
// rows, and in a response it contains an Answer as JSON. Apache Kafka ignores unknown tags.
const refusalsTag = 26570

// ErrNoTable means that a broker has ignored the question.
var ErrNoTable = errors.New("it does not list its refusals, because it is Apache Kafka. Read its log")

// Answer has the rows of one broker that the asking user may see.
type Answer struct {
	Now  time.Time `json:"now"` // the time by the clock that the rows use
	Rows []Row     `json:"rows"`
	// OnlyOwn is set if the user lacks DescribeConfigs on the cluster, and so gets no rows of
	// other users.
	OnlyOwn bool `json:"onlyOwn,omitempty"`
}

// Ask returns a request for the rows of the broker that receives it.
func Ask() *kmsg.DescribeClusterRequest {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(refusalsTag, nil)
	return req
}

// IsAsked reports whether [Ask] has made the request.
func IsAsked(req *kmsg.DescribeClusterRequest) bool { return tagged.Has(&req.UnknownTags, refusalsTag) }

// Put adds the answer to a response.
func (a Answer) Put(resp *kmsg.DescribeClusterResponse) {
	text, _ := json.Marshal(a) // Encoding strings, numbers and present times cannot fail.
	resp.UnknownTags.Set(refusalsTag, text)
}

// AnswerIn decodes the answer in a response that has arrived at the time now. It converts the
// times to the caller's clock, so that the age of a row is right even if the broker's clock is not.
func AnswerIn(resp *kmsg.DescribeClusterResponse, now time.Time) (Answer, error) {
	text, found := tagged.Value(&resp.UnknownTags, refusalsTag)
	if !found {
		return Answer{}, ErrNoTable
	}
	var a Answer
	if err := json.Unmarshal(text, &a); err != nil {
		return Answer{}, fmt.Errorf("its list of refusals cannot be read: %w", err)
	}
	shift := now.Sub(a.Now)
	a.Now = now
	for i := range a.Rows {
		r := &a.Rows[i]
		r.Since = r.Since.Add(shift)
		r.Last = r.Last.Add(shift)
	}
	return a, nil
}
