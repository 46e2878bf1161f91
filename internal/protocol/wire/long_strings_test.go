package wire

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An overlong error message must be truncated at a UTF-8 character boundary, so that the response
// can still be sent. This is tested with a flexible and a non-flexible version.
func TestLongErrorMessageIsCut(t *testing.T) {
	long := "x" + strings.Repeat("é", MaxStringBytes)
	longest := strings.Repeat("y", MaxStringBytes)
	for _, version := range []int16{4, 7} {
		shared := long
		resp := &kmsg.CreateTopicsResponse{Version: version, Topics: []kmsg.CreateTopicsResponseTopic{
			{Topic: "a", ErrorCode: 17, ErrorMessage: &shared},
			{Topic: "b", ErrorCode: 40, ErrorMessage: &longest},
			{Topic: "c"},
		}}
		frame := AppendResponse(nil, 1, resp)
		if frame == nil {
			t.Fatalf("version %d: got no frame, want one with a shorter message", version)
		}
		got := &kmsg.CreateTopicsResponse{Version: version}
		if err := got.ReadFrom(frame[4+len(AppendResponseHeader(nil, 1, resp)):]); err != nil {
			t.Fatal(err)
		}
		message := *got.Topics[0].ErrorMessage
		start, marked := strings.CutSuffix(message, "...")
		if !marked || !strings.HasPrefix(long, start) || !utf8.ValidString(start) || len(message) != MaxStringBytes-1 {
			t.Errorf("version %d: got %d bytes that end with %q, want %d that end with \"é...\"",
				version, len(message), message[len(message)-5:], MaxStringBytes-1)
		}
		if got.Topics[0].ErrorCode != 17 {
			t.Errorf("version %d: got error code %d, want 17", version, got.Topics[0].ErrorCode)
		}
		if *got.Topics[1].ErrorMessage != longest {
			t.Errorf("version %d: a message of exactly %d bytes was changed", version, MaxStringBytes)
		}
		if shared != long {
			t.Errorf("version %d: the caller's string was changed", version)
		}
	}
}

// AppendProduceResponse must truncate long error messages exactly as AppendResponse does.
func TestLongErrorMessageOfProduceIsCut(t *testing.T) {
	for _, version := range []int16{8, 9} {
		partition := kmsg.NewProduceResponseTopicPartition()
		partition.ErrorMessage = new(strings.Repeat("x", 70_000))
		partition.ErrorRecords = []kmsg.ProduceResponseTopicPartitionErrorRecord{{ErrorMessage: partition.ErrorMessage}}
		resp := &kmsg.ProduceResponse{Version: version, Topics: []kmsg.ProduceResponseTopic{
			{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{partition}},
		}}
		got := AppendProduceResponse(nil, 1, resp)
		if want := AppendResponse(nil, 1, resp); !bytes.Equal(got, want) {
			t.Errorf("version %d: got a frame of %d bytes, want the same %d as from AppendResponse", version, len(got), len(want))
		}
	}
}

// An overlong topic name must not be truncated. Encoding must fail, with an error that names the
// field.
func TestLongNameIsAnError(t *testing.T) {
	long := strings.Repeat("x", MaxStringBytes+1)
	resp := &kmsg.CreateTopicsResponse{Version: 7, Topics: []kmsg.CreateTopicsResponseTopic{{Topic: long}}}
	if frame := AppendResponse([]byte("earlier"), 1, resp); frame != nil {
		t.Errorf("got a response of %d bytes, want nil", len(frame))
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: long}}}
	_, requestErr := AppendRequest(nil, kmsg.NewRequestFormatter(), req, 1)
	const want = "cannot encode CreateTopics: the field Topic of 32768 bytes (the limit is 32767) is too long for Kafka's protocol"
	for _, err := range []error{requestErr, TooLong(resp)} {
		if !errors.Is(err, ErrTooLong) || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// A request in a flexible version is refused if a string is longer than MaxStringBytes, although
// its encoding could hold more. The coordinators rely on this when they copy strings into records.
func TestLongStringInFlexibleRequestIsRefused(t *testing.T) {
	for _, n := range []int{MaxStringBytes, MaxStringBytes + 1} {
		w := encoder{flexible: true} // DeleteGroups version 2
		w.arrayLen(1)
		w.str(strings.Repeat("x", n))
		w.noTags()
		_, err := NewShapes().Check(int16(kmsg.DeleteGroups), 2, w.b)
		if want := n > MaxStringBytes; errors.Is(err, ErrShape) != want {
			t.Errorf("a string of %d bytes: got %v, want refused = %v", n, err, want)
		}
	}
}
