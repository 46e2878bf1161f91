package settings

import (
	"log/slog"
	"slices"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

// withClusterDefaults applies cluster-wide broker settings to image, and returns the delta and the
// new image. The settings are pairs of name and value.
func withClusterDefaults(t *testing.T, image *metadata.Image, settings ...string) (*metadata.Delta, *metadata.Image) {
	t.Helper()
	delta := metadata.NewDelta(image)
	for pair := range slices.Chunk(settings, 2) {
		if err := delta.Apply(&metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig),
			Name: pair[0], Value: &pair[1]}); err != nil {
			t.Fatal(err)
		}
	}
	return delta, delta.Image(image.Offset()+1, 1)
}

// An invalid dynamic setting keeps the broker from applying new cluster-wide defaults. If those
// defaults change retention, the logs must delete nothing until they are applied. Otherwise
// retention continues.
func TestRetentionWaitsForDefaultsThatCannotBeApplied(t *testing.T) {
	static, _, err := config.ParseBroker(map[string]string{"log.dirs": t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	p := &Dynamic{node: 1, live: config.NewLive(static), log: slog.New(slog.DiscardHandler)}
	image := metadata.NewImage("c")
	for _, step := range []struct {
		name, value string
		provisional bool
		problems    []string
	}{
		{"num.io.threads", "not a number", false, []string{"setting_not_applied broker"}},
		{"log.retention.ms", "-1", true, []string{"setting_not_applied broker", "setting_not_applied retention and compaction"}},
		{"num.io.threads", "8", false, nil},
	} {
		var delta *metadata.Delta
		delta, image = withClusterDefaults(t, image, step.name, step.value)
		p.Publish(delta, image)
		kit.ExpectProblems(t, p.ReportProblems, step.problems...)
		c, err := p.TopicConfig("t", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Log.IsProvisional(); got != step.provisional {
			t.Errorf("after %s=%s provisional is %v, want %v", step.name, step.value, got, step.provisional)
		}
	}
}

type replicaCalls []string

func (c *replicaCalls) Publish(*metadata.Delta, *metadata.Image) { *c = append(*c, "image") }
func (c *replicaCalls) Reconfigure()                             { *c = append(*c, "defaults") }

// When a metadata image changes the cluster-wide default settings, the replica manager must receive
// the image first and the new defaults second.
func TestReplicasGetDefaultsAfterTheirImage(t *testing.T) {
	var got replicaCalls
	ReplicaPublisher{1, &got}.Publish(withClusterDefaults(t, metadata.NewImage("c"), "log.retention.ms", "1"))
	if want := (replicaCalls{"image", "defaults"}); !slices.Equal(got, want) {
		t.Errorf("the replicas got %v, want %v", got, want)
	}
}
