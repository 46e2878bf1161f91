package replica

import (
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"
)

// inRacks puts the brokers into the given racks, and enables fetching from the nearest replica.
func (w *world) inRacks(racks map[int32]string) {
	w.t.Helper()
	for _, id := range w.ids() {
		b, rack := w.brokers[id], racks[id]
		w.change(&metadata.RegisterBrokerRecord{BrokerID: id, IncarnationID: ident.NewUUID(), BrokerEpoch: b.epoch, Rack: &rack,
			EndPoints: []metadata.RecordEndpoint{{Name: "PLAINTEXT", Host: "h", Port: uint16(9000 + id)}}})
		b.manager.o.Nearest = func() bool { return true }
	}
	w.deliver(w.ids()...)
}

// ask returns the options for a fetch by a consumer in the given rack.
func ask(offset int64, rack string) ReadOptions {
	return ReadOptions{Offset: offset, MaxBytes: 1 << 20, AtLeastOne: true, LeaderEpoch: NoEpoch, LastFetchedEpoch: NoEpoch,
		Client: &ClientRead{Rack: rack, Listener: "PLAINTEXT"}}
}

// batchValues returns the record values of the encoded batches in b.
func batchValues(t *testing.T, b []byte) (values []string) {
	t.Helper()
	for len(b) > 0 {
		batch, rest, err := record.Next(b)
		if err != nil {
			t.Fatal(err)
		}
		for r, err := range batch.Records() {
			if err != nil {
				t.Fatal(err)
			}
			values = append(values, string(r.Value))
		}
		b = rest
	}
	return values
}

// The leader must redirect a consumer to a follower in the consumer's rack, if that follower is in
// sync and has the requested offset. Otherwise the leader must serve the fetch itself.
func TestClientIsSentToAnInSyncReplicaInItsRack(t *testing.T) {
	w := newWorld(t, 1, 2, 3)
	w.inRacks(map[int32]string{1: "a", 2: "b", 3: "c"})
	w.topic("t", 1, 2, 3)
	w.settle()
	w.produce(1, "t", AcksLeader, nil, "x", "y")
	w.settle()
	w.produce(1, "t", AcksLeader, nil, "z") // the followers do not have it
	p := w.partition(1, "t")
	want := func(what string, o ReadOptions, broker int32) {
		t.Helper()
		res, err := p.Read(o)
		if err != nil {
			t.Fatal(what, err)
		}
		defer res.Slice.Close()
		got := int32(1)
		if res.Preferred != nil {
			got = *res.Preferred
			if res.Slice.Len() > 0 || res.HighWatermark != 2 {
				t.Errorf("%s: %d bytes beside the other replica, high watermark %d", what, res.Slice.Len(), res.HighWatermark)
			}
		}
		if got != broker {
			t.Errorf("%s: is to read from %d, want %d", what, got, broker)
		}
	}
	want("rack b", ask(0, "b"), 2)
	want("rack c", ask(2, "c"), 3)
	want("the leader's rack", ask(0, "a"), 1)
	want("no rack", ask(0, ""), 1)
	want("an unknown rack", ask(0, "z"), 1)
	want("an offset that only the leader has", ask(3, "b"), 1)
	other := ask(0, "b")
	other.Client.Listener = "SSL"
	want("a listener that the replica has not", other, 1)
	old := ask(0, "b")
	old.Client = nil
	want("an old client", old, 1)
	p.manager.o.Nearest = nil
	want("without a selector", ask(0, "b"), 1)
	p.manager.o.Nearest = func() bool { return true }
	w.fence(2)
	w.deliver(w.ids()...)
	want("a fenced replica", ask(0, "b"), 1)
	if slices.Contains(p.ISR(), 2) {
		t.Error("the fenced broker is in the ISR")
	}
}

// A follower serves consumers up to its own high watermark. An offset that it does not have is out
// of range. Clients that do not support fetching from followers are sent to the leader.
func TestFollowerServesClients(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.settle()
	w.produce(1, "t", AcksLeader, nil, "x", "y")
	w.settle()
	w.produce(1, "t", AcksLeader, nil, "z")
	w.fetch(2, 1) // broker 2 now has z, but its high watermark is still 2
	p := w.partition(2, "t")
	read := func(offset int64) ([]string, error) {
		o := ask(offset, "")
		res, err := p.Read(o)
		if err != nil {
			return nil, err
		}
		defer res.Slice.Close()
		if (p.Available(&o) > 0) != (res.Slice.Len() > 0) {
			t.Errorf("at %d: %d bytes, available %d", offset, res.Slice.Len(), p.Available(&o))
		}
		b, err := res.Slice.Bytes()
		if err != nil {
			return nil, err
		}
		return batchValues(t, b), nil
	}
	if got, err := read(0); err != nil || !slices.Equal(got, []string{"x", "y"}) {
		t.Error(got, err)
	}
	if got, err := read(2); err != nil || len(got) != 0 {
		t.Error("above the high watermark:", got, err)
	}
	if got, err := read(3); err != nil || len(got) != 0 {
		t.Error("at the end:", got, err)
	}
	_, err := read(4)
	wantErr(t, "behind the end", err, log.ErrOffsetOutOfRange)
	o := ask(0, "")
	o.LeaderEpoch = 5
	_, err = p.Read(o)
	wantErr(t, "a newer epoch", err, ErrUnknownEpoch)
	o = ask(0, "")
	o.Client = nil
	_, err = p.Read(o)
	wantErr(t, "an old client", err, ErrNotLeader)
}

// A fetch session rereads a partition only when it is notified of a change. So a follower must
// notify its waiting consumers when the log start offset advances.
func TestFollowerWakesClientsForItsLogStart(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.settle()
	w.produce(1, "t", AcksLeader, nil, "x", "y")
	w.settle()
	p := w.partition(2, "t")
	var client wakes
	p.AddWaiter(new(Watch), &client)
	fetched := fetcher.Fetched{HighWatermark: p.Log().HighWatermark(), LogStart: 1}
	if err := p.role.Load().follower.AppendFetched(fetched, fetcher.WaitForAll); err != nil {
		t.Fatal(err)
	}
	if client.n != 1 {
		t.Errorf("the client was woken %d times, want once", client.n)
	}
}
