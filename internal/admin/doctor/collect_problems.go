package doctor

import (
	"context"
	"errors"

	"gregor/internal/base/health"
	"gregor/internal/protocol/request"
)

// problems reads the health problems that the broker reports about itself.
func (v *visit) problems(ctx context.Context) error {
	answer, err := request.Problems(ctx, v.conn, health.Ask)
	switch {
	case err != nil:
		return err
	case answer == nil:
		return errors.New("it does not report its problems, because it is Apache Kafka. Read its log")
	}
	v.broker.Problems = answer.Problems
	v.broker.reportedProblems = true
	return nil
}
