package watch

import (
	"slices"
	"testing"

	"gregor/internal/health"
)

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		name   string
		shares []share
		want   []string
	}{
		{"no topics", []share{{1, "", 0, 0}, {2, "", 0, 0}}, nil},
		{"one small topic", []share{{1, "", 2, 2}, {2, "", 1, 1}, {3, "", 0, 0}}, nil},
		{"a new broker", []share{{1, "", 3, 1}, {2, "", 3, 1}, {3, "", 3, 1}, {4, "", 0, 0}}, []string{"broker 4"}},
		{"a new broker in a new rack", []share{{1, "a", 80, 40}, {2, "b", 80, 40}, {3, "c", 0, 0}}, []string{"broker 3"}},
		{"a new broker that has got a new topic", []share{{1, "", 80, 40}, {2, "", 80, 40}, {3, "", 6, 2}}, []string{"broker 3"}},
		{"a small rack", []share{{1, "a", 90, 23}, {2, "b", 30, 22}, {3, "b", 30, 22}, {4, "b", 30, 23}}, nil},
		{"one broker leads all", []share{{1, "", 20, 20}, {2, "", 20, 0}}, []string{"broker 2"}},
		{"a little uneven", []share{{1, "", 100, 50}, {2, "", 60, 30}}, nil},
	} {
		var got []string
		judge(c.shares, func(p health.Problem) { got = append(got, p.Subject) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
