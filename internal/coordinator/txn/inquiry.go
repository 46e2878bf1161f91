package txn

import (
	"encoding/json"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// inquiryTag is a gregor-specific tagged field in the inter-broker versions of AddPartitionsToTxn.
// It contains an Inquiry or an Answer as JSON.
const inquiryTag = 26520

// InquiryTimeout is how long Inquire waits for the coordinators of all requested partitions of
// __transaction_state. After that it answers with the transaction outcomes that it has so far.
const InquiryTimeout = 4 * time.Second

// Inquiry is a partition leader's request for the outcomes of transactions whose markers its log
// may have missed.
//
// The leader must ask the coordinator of every partition of __transaction_state. The right one
// depends on the transactional id, but the log contains only producer ids.
type Inquiry struct {
	Shards []int32 // partitions of __transaction_state
	Doubts []Doubt
}

// Answer is the response to an Inquiry. Rulings[i] is the outcome of the transaction in
// Inquiry.Doubts[i].
type Answer struct {
	Rulings map[int]Ruling
	// Complete is true if every requested partition of __transaction_state has answered.
	Complete bool
}

// Request encodes q as a tagged field of an AddPartitionsToTxn request that lists no transactions.
// Do not send the request to Apache Kafka, which never answers if that list is empty.
func (q Inquiry) Request() *kmsg.AddPartitionsToTxnRequest {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	setJSON(&req.UnknownTags, q)
	return req
}

// IsInquiry reports whether a request carries an Inquiry.
func IsInquiry(req *kmsg.AddPartitionsToTxnRequest) bool {
	return tagged.Has(&req.UnknownTags, inquiryTag)
}

// AnswerIn returns the Answer that a response carries.
func AnswerIn(resp *kmsg.AddPartitionsToTxnResponse) (Answer, error) {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return Answer{}, err
	}
	return readJSON[Answer](&resp.UnknownTags)
}

// Inquire tells a partition leader the outcomes of transactions whose markers its log may have
// missed. Doing so may abort transactions, so only brokers may send this request.
func (s *Service) Inquire(req *kmsg.AddPartitionsToTxnRequest, done func(*kmsg.AddPartitionsToTxnResponse)) {
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	q, err := readJSON[Inquiry](&req.UnknownTags)
	if err != nil || len(q.Shards) == 0 || len(q.Shards) > int(s.partitions.Load()) {
		resp.ErrorCode = kerr.InvalidRequest.Code
		done(resp)
		return
	}
	var mu sync.Mutex
	rulings := map[int]Ruling{}
	answered := 0
	respond := sync.OnceFunc(func() {
		mu.Lock()
		setJSON(&resp.UnknownTags, Answer{Rulings: rulings, Complete: answered == len(q.Shards)})
		mu.Unlock()
		done(resp)
	})
	cancel := s.sender.clock.AfterFunc(InquiryTimeout, respond)
	s.runtime.Broadcast(q.Shards, &askRulings{q.Doubts}, func(r Reply, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			answered++
			maps.Copy(rulings, r.(map[int]Ruling))
		}
	}, func() {
		cancel()
		respond()
	})
}

func setJSON[T Inquiry | Answer](tags *kmsg.Tags, content T) {
	encoded, _ := json.Marshal(content) // these types always encode
	tags.Set(inquiryTag, encoded)
}

func readJSON[T Inquiry | Answer](tags *kmsg.Tags) (content T, err error) {
	encoded, _ := tagged.Value(tags, inquiryTag)
	err = json.Unmarshal(encoded, &content)
	return content, err
}
