package feed

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/tiered/catalog"
)

func TestATokenIsFoundByAllBrokersAndChangesNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		one, two := c.start(1), c.start(2)
		c.must(one.Loaded(t.Context()))
		token, err := one.NewToken(t.Context())
		c.must(err)
		for asked, want := range map[catalog.Token]bool{
			token: true,
			{Partition: token.Partition, Offset: token.Offset, ID: metadata.UUID{1}}: false,
			{Partition: token.Partition, Offset: token.Offset + 1, ID: token.ID}:     false,
			{Partition: testPartitions, Offset: token.Offset, ID: token.ID}:          false,
		} {
			if has, err := two.HasToken(t.Context(), asked); has != want || err != nil {
				t.Errorf("HasToken of %v gives %v, %v; want %v", asked, has, err, want)
			}
		}
		if one.Changes() > 0 || len(one.Partitions()) > 0 {
			t.Errorf("a token has made %d changes, and the partitions %v", one.Changes(), one.Partitions())
		}
		c.expectProblems(one)
	})
}

func TestPendingRecordsAreCommittedByARecordBehindThem(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		c.locked(func() { c.logs[home].add(0) })
		c.must(b.CommitPending(t.Context(), orders))
		c.expect(b, 0)
		if end := c.logs[home].end; end != 2 {
			t.Errorf("the partition with the segment ends at %d, want 2", end)
		}
	})
}
