package txn

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/pattern"
)

// These limit the work of matching a pattern against all transactional ids, of which there may be
// millions with up to 32,767 characters each. The budget is about a third of a second, plus a few
// steps for each byte of the ids.
const (
	maxMatchSteps        = 30_000_000
	maxMatchStepsPerByte = 10
)

// ListMatching is like [Service.List], but returns only ids that match the request's pattern as a
// whole. It blocks. The pattern is compiled and matched in the caller's goroutine, one request at a
// time, so matching never delays an event loop and uses at most one CPU.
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

// selectMatching returns the transactions whose ids match. ok is false if the pattern is invalid or
// too costly.
func selectMatching(
	all []kmsg.ListTransactionsResponseTransactionState, text string,
) (selected []kmsg.ListTransactionsResponseTransactionState, ok bool) {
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
