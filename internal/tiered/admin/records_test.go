package admin

import (
	"context"
	"errors"
	"testing"

	"gregor/internal/tiered"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type fixedResponse struct{ kmsg.Response }

func (f fixedResponse) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	return f.Response, nil
}

func TestFetchReportsTheErrorOfTheWholeResponse(t *testing.T) {
	want := kerr.UnknownServerError
	c := Client(func(int32) kmsg.Requestor { return fixedResponse{&kmsg.FetchResponse{ErrorCode: want.Code}} })
	if err := c.fetch(t.Context(), 1, tiered.Partition{Topic: "t"}, 0, nil); !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}
