package service

import (
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/test/kit"
)

// answerTo asks until the answer is no longer pending.
func answerTo(t *testing.T, s *Service, q mirror.Question) (a mirror.Answer) {
	kit.Until(t, "the answer", func() bool {
		a = s.await(t.Context(), q)
		return !a.IsPending
	})
	return a
}

func TestTheStoredLoginIsNotSentToAnotherAddress(t *testing.T) {
	s := newService(t)
	stored := metadata.Mirror{Name: "dr", State: metadata.MirrorFollowing, Source: "localhost:1", Topics: ".*"}
	moved := stored
	moved.Source = "localhost:2"
	stored.Client = map[string]string{"sasl.jaas.config": "secret"}
	s.add("dr").definition = &stored
	for _, kind := range []mirror.Kind{mirror.AskProbe, mirror.AskFormer} {
		if a := answerTo(t, s, mirror.Question{Kind: kind, Definition: &moved}); !strings.Contains(a.Error, "--source-config") {
			t.Errorf("%s: got %+v, want a refusal that asks for --source-config", kind, a)
		}
	}
}

func TestAToolIsToldWhenAnotherBrokerMayAnswer(t *testing.T) {
	s := newService(t)
	s.add("dr").definition = &metadata.Mirror{Name: "dr"}
	if a := answerTo(t, s, mirror.Question{Kind: mirror.AskRound, Mirror: "dr"}); !a.IsUnready {
		t.Errorf("a broker that runs no rounds answers %+v, want that it is unready", a)
	}
	if a := answerTo(t, s, mirror.Question{Kind: "newer", Mirror: "dr"}); a.IsUnready || !strings.Contains(a.Error, "upgrade") {
		t.Errorf("an unknown question gets %+v, want a final error", a)
	}
	s.Close()
	if a := answerTo(t, s, mirror.Question{Kind: mirror.AskEnds, Mirror: "dr"}); !a.IsUnready {
		t.Errorf("a stopping broker answers %+v, want that it is unready", a)
	}
}
