package nodes

import (
	"context"
	"time"

	"gregor/internal/admin/balance/run"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
)

// passThroughTrash deletes the application's topic at a random step of a transaction, and restores
// it before or after the transaction ends. Servers may stop in between. All transactions must keep
// their outcomes.
func (a *application) passThroughTrash() {
	w := a.world
	w.setSettings(metadata.BrokerConfig, "", map[string]string{trashRetentionKey: "86400000"})
	a.awaitCommit()
	w.pause(w.upTo(time.Second))
	w.deleteTopic(a.topic)
	w.pause(w.upTo(pick(w, []time.Duration{20 * time.Millisecond, time.Second})))
	if w.oneIn(2) {
		w.halt(shuffled(w, w.machines)[w.random.IntN(len(w.machines)):]...)
		w.startInAnyOrder()
	}
	w.runTool("gregor trash restore", func(ctx context.Context, client run.Client, _ func(string)) error {
		return trash.Restore(ctx, client(run.AnyBroker), trash.Request{ID: a.topic.id, Name: a.topic.name})
	})
	w.awaitService()
	w.setSettings(metadata.BrokerConfig, "", map[string]string{trashRetentionKey: "0"})
}
