package cluster

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/balance/run"
)

// ForMoves is the way to the cluster for a plan, or for a look at the running moves.
func (c *Client) ForMoves() run.Client { return c.forMoves }

// ForRun is ForMoves with connections of its own, which outlive the session. The caller must call hangUp.
func (c *Client) ForRun() (client run.Client, hangUp func(), err error) {
	kafka, err := kgo.NewClient(c.options...)
	if err != nil {
		return nil, nil, err
	}
	return connect.Through(kafka), kafka.Close, nil
}
