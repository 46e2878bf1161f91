package txn

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/pattern"
)

// An id may have 32,767 characters, and there may be millions. So besides the limits of the pattern itself, matching has a limit: about
// a third of a second, plus some steps for each byte.
const (
	maxMatchSteps        = 30_000_000
	maxMatchStepsPerByte = 10
)

// ListMatching is [Service.List] for a request with a pattern, which must match whole ids. It blocks: the pattern is compiled and matched
// in the caller's goroutine, and for one request at a time, so that it takes no time from an event loop and one CPU at most.
func (s *Service) ListMatching(ctx context.Context, req *kmsg.ListTransactionsRequest) *kmsg.ListTransactionsResponse {
	if s.matching.Lock(ctx) != nil {
		return &kmsg.ListTransactionsResponse{ErrorCode: kerr.CoordinatorNotAvailable.Code}
	}
	defer s.matching.Unlock()
	listed := make(chan *kmsg.ListTransactionsResponse, 1)
	s.List(req, func(resp *kmsg.ListTransactionsResponse) { listed <- resp })
	resp := <-listed
	matching, ok := selectMatching(resp.TransactionStates, *req.TransactionalIDPattern)
	resp.TransactionStates = matching
	if !ok {
		resp.ErrorCode = kerr.InvalidRegularExpression.Code
	}
	return resp
}

// selectMatching returns the transactions whose ids match. ok is false if the pattern is invalid or too costly.
func selectMatching(all []kmsg.ListTransactionsResponseTransactionState, text string) (selected []kmsg.ListTransactionsResponseTransactionState, ok bool) {
	parsed, err := pattern.Parse(text)
	if err != nil {
		return nil, false
	}
	matcher := parsed.Compile().Matcher()
	limit := maxMatchSteps
	for _, t := range all {
		limit += maxMatchStepsPerByte * len(t.TransactionalID)
		matches, finished := matcher.MatchesWithin(t.TransactionalID, limit)
		if !finished {
			return nil, false
		}
		if matches {
			selected = append(selected, t)
		}
	}
	return selected, true
}
