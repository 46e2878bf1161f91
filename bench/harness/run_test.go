package harness

import (
	"context"
	"errors"
	"math"
	"reflect"
	"regexp"
	"testing"
)

// stubServer is a server without processes and topics.
type stubServer struct {
	Instance
	name string
}

func (s stubServer) Name() string                                    { return s.name }
func (s stubServer) Start(context.Context, Config) (Instance, error) { return s, nil }
func (stubServer) Pids() []int                                       { return nil }
func (stubServer) Log() string                                       { return "" }
func (stubServer) Close() error                                      { return nil }

// A benchmark case fails on one server. Run returns the error, but keeps that server's earlier
// results and the results of all other servers and cases.
func TestRunGoesOnAfterFailure(t *testing.T) {
	errBroken := errors.New("broken")
	series := func(_ context.Context, t *Target) error {
		if err := t.Rounds(func() (Figures, error) { return Figures{P50: float64(t.Round)}, nil }); err != nil {
			return err
		}
		if t.Server == "a" {
			return errBroken
		}
		return t.Rounds(func() (Figures, error) { return Figures{P99: 9}, nil })
	}
	inTurn := func(_ context.Context, t *Target) (Figures, error) {
		if t.Server == "b" {
			return Figures{P50: math.NaN()}, nil
		}
		return Figures{P50: float64(t.Round)}, nil
	}
	cases := []Case{
		{Name: "series", Series: series},
		{Name: "in turn", NoTopic: true, Measure: inTurn},
		{Name: "except", NoTopic: true, Measure: inTurn, Except: map[string]string{"b": "too large"}},
	}
	all := regexp.MustCompile("")
	// The port is below the range that package kit hands out to other tests.
	options := Options{Cases: all, Servers: all, Rounds: 2, Discard: 1, Dir: t.TempDir(), Port: 12000}
	var got []Outcome
	err := Run(t.Context(), options, []Server{stubServer{name: "a"}, stubServer{name: "b"}}, cases, func(o Outcome) error {
		got = append(got, o)
		return nil
	})
	if !errors.Is(err, errBroken) {
		t.Errorf("got the error %v, want %v", err, errBroken)
	}
	a := Column{"a", []Figures{{P50: 1}, {P50: 2}}}
	want := []Outcome{
		{Name: "series", Columns: []Column{a, {"b", []Figures{{P50: 1, P99: 9}, {P50: 2, P99: 9}}}}, Notes: []string{"a: failed: broken"}},
		{Name: "in turn", Columns: []Column{a}, Notes: []string{`b: failed: the figure "p50 ms" is NaN`}},
		{Name: "except", Columns: []Column{a}, Notes: []string{"b: too large"}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%+v\nwant\n%+v", got, want)
	}
}
