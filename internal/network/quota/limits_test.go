package quota

import "testing"

// Kafka has eight levels of quota entities, listed here from the highest precedence to the lowest.
// At a level that includes a client id, each client id of a user has a separate quota.
func TestQuotasFollowKafkasPrecedence(t *testing.T) {
	ann, app, all := Part{Name: "ann"}, Part{Name: "app"}, Part{Default: true}
	client := Client{"ann", "app"}
	levels := []struct {
		entity Entity
		shares Client
	}{
		{Entity{ann, app}, client},
		{Entity{ann, all}, client},
		{Entity{User: ann}, Client{User: "ann"}},
		{Entity{all, app}, client},
		{Entity{all, all}, client},
		{Entity{User: all}, Client{User: "ann"}},
		{Entity{Client: app}, Client{ID: "app"}},
		{Entity{Client: all}, Client{ID: "app"}},
	}
	l := Limits{{User: Part{Name: "bob"}}: 100, {Client: Part{Name: "other"}}: 101, {ann, Part{Name: "other"}}: 102}
	if limit, _, ok := l.find(client); ok {
		t.Errorf("quota %v of somebody else", limit)
	}
	for i := len(levels) - 1; i >= 0; i-- {
		l[levels[i].entity] = float64(i + 1)
		if limit, shares, ok := l.find(client); !ok || limit != float64(i+1) || shares != levels[i].shares {
			t.Errorf("level %d: limit %v, shared by %+v, %v", i+1, limit, shares, ok)
		}
	}
}

// Client id quotas, including the default, must not apply to a client that has no client id.
func TestClientWithoutIDHasOnlyUserQuotas(t *testing.T) {
	all := Part{Default: true}
	l := Limits{{all, all}: 1, {Client: all}: 2, {Part{Name: "ann"}, all}: 3}
	if limit, _, ok := l.find(Client{User: "ann"}); ok {
		t.Errorf("it has a quota of %v", limit)
	}
	l[Entity{User: all}] = 4
	if limit, _, _ := l.find(Client{User: "ann"}); limit != 4 {
		t.Errorf("quota %v, not that of the default user", limit)
	}
}
