package backup

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/backup/archive"
	"gregor/internal/backup/create"
	"gregor/internal/backup/restore"
	"gregor/internal/backup/upkeep"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/setup"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// killer ends a command right after a number of requests have taken effect.
type killer struct {
	objstore.Store
	left atomic.Int64
	kill context.CancelFunc
}

func (k *killer) count() {
	if k.left.Add(-1) == 0 {
		k.kill()
	}
}

func (k *killer) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	defer k.count()
	return k.Store.Put(ctx, key, body, size)
}

func (k *killer) Delete(ctx context.Context, keys ...string) error {
	for _, key := range keys {
		if err := k.Store.Delete(ctx, key); err != nil {
			return err
		}
		k.count()
	}
	return nil
}

func (k *killer) client(original admin.Client) admin.Client {
	return func(broker int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			defer k.count()
			return original(broker).Request(ctx, req)
		})
	}
}

// killAfter runs a command that is killed after some requests, and reports whether it has ended
// first.
func killAfter(t *testing.T, s *store, requests int, command func(context.Context, *killer, *archive.Archive) error) (hasEnded bool) {
	ctx, kill := context.WithCancel(kit.Context(t))
	defer kill()
	storage := kit.MustGet(setup.FromPropertiesAt(nil, kit.FileURL(s.dir)))
	k := &killer{Store: storage.Store, kill: kill}
	k.left.Store(int64(requests))
	storage.Store = k
	err := command(ctx, k, kit.MustGet(archive.New(storage)))
	if ctx.Err() == nil {
		kit.Must(t, err)
	}
	return ctx.Err() == nil
}

func wantIntact(t *testing.T, s *store) {
	t.Helper()
	if v := kit.MustGet(upkeep.Verify(kit.Context(t), s.archive(), time.Time{}, new(atomic.Int64))); len(v.Damage) > 0 {
		t.Fatalf("a killed command has left a generation that is not complete: %q", v.Damage)
	}
}

func TestKillingABackupOrAPruneAfterAnyRequestLosesNothing(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run("topics --create --topic orders --partitions 3")
	client := c.Client()
	add := func() {
		for partition := range int32(3) {
			kit.Produce(t, client, &kgo.Record{Topic: "orders", Partition: partition, Value: []byte("a")})
		}
	}
	add()
	c.backUp(s)
	for requests := 1; ; requests++ {
		add()
		hasEnded := killAfter(t, s, requests, func(ctx context.Context, k *killer, a *archive.Archive) error {
			cluster := k.client(connect.Through(client))
			_, err := create.Run(ctx, create.Options{Client: cluster, Archive: a, Copy: create.NewCopier(cluster, a, 2).Copy})
			return err
		})
		wantIntact(t, s)
		if hasEnded {
			break
		}
	}
	c.restore(s, "--topics orders --as copy")
	c.wantRecords("copy", c.text("orders"))

	c.DeleteBelow("orders", int64(len(c.records("orders"))/3))
	c.backUp(s)
	prune := func(ctx context.Context, _ *killer, a *archive.Archive) error {
		_, err := upkeep.Prune(ctx, a, upkeep.PruneOptions{Before: time.Now(), Execute: true})
		return err
	}
	// A prune announces its deletions first, so only each second one gets to delete a piece.
	for attempt := 0; !killAfter(t, s, 1+attempt%2, prune); attempt++ {
		wantIntact(t, s)
	}
	if left := s.objects(".0.0/"); len(left) != 1 {
		t.Errorf("the prunes have left %q, want only the piece of the copy", left)
	}
}

func TestARestoreThatIsKilledAfterAnyRequestGoesOn(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run("topics --create --topic orders --config deletion.protection=true")
	for _, word := range []string{"a", "b"} {
		source.Produce("orders", word)
		source.backUp(s)
	}
	open := source.Client(kgo.TransactionalID("app"))
	kit.Must(t, open.BeginTransaction())
	kit.Produce(t, open, kit.NewRecord("orders", "open"))
	source.commit("billing", "orders", 1)
	source.backUp(s)
	cluster := admin.Client(connect.Through(target.Client()))
	admin := target.Admin()
	for requests, hasEnded := 1, false; !hasEnded; requests++ {
		hasEnded = killAfter(t, s, requests, func(ctx context.Context, k *killer, a *archive.Archive) error {
			// Only the requests that follow the plan can change something.
			k.left.Add(1000)
			plan, err := restore.Prepare(ctx, restore.Options{Client: k.client(cluster), Archive: a})
			k.left.Store(int64(requests))
			if err != nil {
				return err
			}
			return plan.Execute(ctx, new(atomic.Int64))
		})
		target.restore(s, "")
		target.Produce("orders", "new")
		target.wantRecords("orders", "0:a 1:b 4:new")
		if at := target.position("billing", "orders"); at != 1 {
			t.Fatalf("after a kill at request %d the group is at %d, want 1", requests, at)
		}
		target.Run("configs --alter --topic orders --delete-config deletion.protection")
		kit.MustGet(admin.DeleteTopic(kit.Context(t), "orders"))
		kit.Eventually(t, func() error {
			if at := target.position("billing", "orders"); at >= 0 {
				return fmt.Errorf("the group is still at %d", at)
			}
			return nil
		})
	}
}

func TestAPartitionThatLosesItsRecordsBeforeTheEndOfTheRestoreIsFilledAgain(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run("topics --create --topic orders")
	source.Produce("orders", "a b")
	source.backUp(s)
	// A leader acknowledges the records and their flush, and is then replaced by one that lacks
	// them.
	calls, original := 0, connect.Through(target.Client())
	cluster := func(broker int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			var q backupwire.Question
			if described, isQuestion := req.(*kmsg.DescribeClusterRequest); isQuestion {
				q, _ = backupwire.QuestionIn(described)
			}
			if q.Kind != backupwire.AskAppend || calls == 2 {
				return original(broker).Request(ctx, req)
			}
			calls++
			resp := kmsg.NewPtrDescribeClusterResponse()
			backupwire.Answer{End: 2}.Put(&resp.UnknownTags)
			return resp, nil
		})
	}
	plan := kit.MustGet(restore.Prepare(kit.Context(t), restore.Options{Client: cluster, Archive: s.archive()}))
	kit.Must(t, plan.Execute(kit.Context(t), new(atomic.Int64)))
	target.wantRecords("orders", "0:a 1:b")
}
