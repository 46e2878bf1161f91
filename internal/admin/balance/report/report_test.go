package report

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
)

func TestThrottleAcceptsByteUnitsAndRefusesOthers(t *testing.T) {
	for text, want := range map[string]int64{
		"1": 1, "50000000": 50e6, "50MB": 50e6, "50mb": 50e6, "50M": 50e6, " 50 MiB/s": 50 << 20, "1.5GiB": 3 << 29, "1kB": 1000, "none": 0,
	} {
		got, err := ParseThrottle(text)
		if got != want || err != nil {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "0", "-1", "0.1", "MB", "50Mb", "50Mbit", "1e9", "NaN", "1.2.3", "1,000", "9223372036854775808", "99999999999GiB",
	} {
		got, err := ParseThrottle(text)
		if err == nil {
			t.Errorf("%q: got %d, want an error", text, got)
		}
	}
}

func TestLongerEstimatesAreRoundedMoreCoarsely(t *testing.T) {
	for d, want := range map[time.Duration]string{
		time.Millisecond: "1 s", 99 * time.Second: "99 s", 100 * time.Second: "2 min",
		125 * time.Minute: "2 h 5 min", 70 * time.Hour: "3 days",
	} {
		got := Time(d)
		if got != want {
			t.Errorf("%v: got %q, want %q", d, got, want)
		}
	}
}

func on(brokers ...int32) []plan.Place {
	var places []plan.Place
	for _, id := range brokers {
		places = append(places, plan.Place{Broker: id})
	}
	return places
}

func TestSummaryTakesTheTimeOfTheBusiestBroker(t *testing.T) {
	const size = 600 << 20
	p := &plan.Plan{Copies: 3, Bytes: 3 * size, Moves: []plan.Move{
		{From: on(1, 2), To: on(1, 4), Bytes: size},
		{From: on(2, 3), To: on(4, 3), Bytes: size},
		{From: on(3, 1), To: on(3, 5), Bytes: size},
		{From: on(1, 2), To: on(2), Bytes: size},
	}}
	want := []string{
		"The plan copies 3 replicas (1.8 GiB), deletes 1 replica and changes the preferred leader of 2 partitions.",
		"With a throttle of 1.0 MiB/s for each broker, copying takes about 20 min.",
	}
	got := Summary(p, 1<<20)
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPercentIsFullOnlyAtTheEnd(t *testing.T) {
	for want, p := range map[int]run.Progress{
		25:  {Moves: 4, MovesDone: 1},
		50:  {Moves: 4, MovesDone: 1, Bytes: 10, BytesDone: 5},
		99:  {Moves: 4, MovesDone: 3, Bytes: 10, BytesDone: 12},
		100: {Moves: 4, MovesDone: 4, Bytes: 10, BytesDone: 9},
	} {
		got := Percent(p)
		if got != want {
			t.Errorf("%+v: got %d, want %d", p, got, want)
		}
	}
}
