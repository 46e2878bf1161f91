package trash

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// silentController fakes a broker that gets no response from the controller. Each request fails
// with REQUEST_TIMED_OUT, or with err if that is set.
type silentController struct{ err error }

func (s silentController) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	code := kerr.RequestTimedOut.Code
	if req.Key() == kmsg.CreateTopics.Int16() {
		return &kmsg.CreateTopicsResponse{Topics: []kmsg.CreateTopicsResponseTopic{{ErrorCode: code}}}, s.err
	}
	return &kmsg.DeleteTopicsResponse{Topics: []kmsg.DeleteTopicsResponseTopic{{ErrorCode: code}}}, s.err
}

func TestAnUnansweredChangeSaysThatItMayStillBeMade(t *testing.T) {
	for cause, broker := range map[error]silentController{kerr.RequestTimedOut: {}, io.EOF: {io.EOF}} {
		for _, err := range []error{Restore(t.Context(), broker, Request{}), Empty(t.Context(), broker, metadata.UUID{1})} {
			if !errors.Is(err, cause) || !strings.Contains(err.Error(), "may still") {
				t.Errorf("after %v the error is: %v", cause, err)
			}
		}
	}
}
