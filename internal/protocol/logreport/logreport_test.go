package logreport

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func example() *Request {
	return &Request{BrokerID: 3, BrokerEpoch: 1 << 40, NextProducerID: 1 << 50, Logs: []Log{
		{TopicID: [16]byte{1, 15: 2}, Partition: 7, LeaderEpoch: 9, State: Filling,
			LastEpoch: 4, HighestEpoch: 5, EndOffset: 1 << 33, HoleEnd: 1 << 32},
		{State: Lost, LastEpoch: -1, HighestEpoch: -1},
		{LastEpoch: 8, Epochs: [MaxEpochs]EpochStart{{8, 1 << 34}, {7, 30}, {5, 20}, {2, 10}}},
	}}
}

// Each message must survive encoding and decoding, even with extra bytes appended. A truncated
// message must be refused.
func TestMessagesSurviveEncoding(t *testing.T) {
	type message interface {
		AppendTo([]byte) []byte
		ReadFrom([]byte) error
	}
	for _, c := range []struct{ sent, got message }{
		{example(), new(Request)},
		{&Response{ErrorCode: -1, Tenure: 1 << 40}, new(Response)},
	} {
		b := c.sent.AppendTo(nil)
		for n := range len(bytes.TrimSuffix(b, []byte{tookTrashByte})) {
			if c.got.ReadFrom(b[:n]) == nil {
				t.Errorf("%d of %d bytes of %T were accepted", n, len(b), c.sent)
			}
		}
		err := c.got.ReadFrom(append(b, 1, 2, 3))
		if err != nil || !reflect.DeepEqual(c.got, c.sent) {
			t.Errorf("got %+v and %v, want %+v", c.got, err, c.sent)
		}
	}
}

func FuzzRequest(f *testing.F) {
	f.Add(example().AppendTo(nil))
	f.Add(bytes.Repeat([]byte{0xff}, 100))
	f.Fuzz(func(t *testing.T, b []byte) {
		var r Request
		if r.ReadFrom(b) != nil {
			return
		}
		again := r.AppendTo(nil)
		if !bytes.HasPrefix(b, again) {
			t.Errorf("%x is decoded as %+v", b, r)
		}
	})
}

// Announce adds the feature gregor.log.reports and a broker epoch to a BrokerRegistration request.
// They must be unchanged after the request is encoded and decoded.
func TestAnAnnouncementSurvivesEncoding(t *testing.T) {
	for _, epoch := range []int64{-1, 0, 1 << 40} {
		sent, got := kmsg.NewPtrBrokerRegistrationRequest(), kmsg.NewPtrBrokerRegistrationRequest()
		Announce(sent, epoch)
		if err := got.ReadFrom(sent.AppendTo(nil)); err != nil {
			t.Fatal(err)
		}
		if since := IntactSince(got); since != epoch {
			t.Errorf("intact since %d, want %d", since, epoch)
		}
		if f := got.Features[0]; f.Name != Feature || f.MinSupportedVersion != 0 || f.MaxSupportedVersion != 2 {
			t.Errorf("feature %+v, want %s from 0 to 2", f, Feature)
		}
	}
}

// A leader reports its log position (Progress) in a tagged field of AlterPartition. The value must
// be unchanged after encoding and decoding. A missing or truncated field decodes as nil.
func TestProgressSurvivesEncoding(t *testing.T) {
	want := Progress{EndOffset: 1 << 40, LastEpoch: -1, Commits: true}
	changes := make([]kmsg.AlterPartitionRequestTopicPartition, 3)
	want.AddTo(&changes[0])
	changes[1].UnknownTags.Set(progressTag, make([]byte, progressBytes-1))
	sent := kmsg.AlterPartitionRequest{Version: 3, Topics: []kmsg.AlterPartitionRequestTopic{{Partitions: changes}}}
	read := kmsg.AlterPartitionRequest{Version: 3}
	if err := read.ReadFrom(sent.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	for i := range changes {
		got := ProgressOf(&read.Topics[0].Partitions[i])
		if (got != nil) != (i == 0) || got != nil && *got != want {
			t.Errorf("partition %d has the progress %+v, want %+v in the first only", i, got, want)
		}
	}
}
