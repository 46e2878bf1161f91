package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// twoDisks is a broker with two disks. Its value is the number of disks that hang.
type twoDisks int

func (d twoDisks) Hung() [][16]byte      { return make([][16]byte, d) }
func (d twoDisks) Exhausted() [][16]byte { return nil }
func (d twoDisks) Full() [][16]byte      { return nil }
func (d twoDisks) AnyWorks() bool        { return d < 2 }

func TestBrokerAsksForTheFenceIfNothingElseHelpsAgainstAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &Registration{live: config.NewLive(values(t, nil))}
		for i, step := range []struct {
			hung      twoDisks
			confirmed bool
			want      error
		}{
			{1, true, nil}, {1, true, nil}, {1, false, nil}, {1, false, errHangIgnored},
			{0, false, nil}, {1, false, nil}, {2, true, errAllDisksHang},
		} {
			g.hung.dirs = step.hung
			req, resp := &kmsg.BrokerHeartbeatRequest{}, &kmsg.BrokerHeartbeatResponse{}
			g.hung.tell(req)
			if step.confirmed {
				resp.UnknownTags = req.UnknownTags
			}
			g.hung.answered(req, resp)
			time.Sleep(20 * time.Second)
			if got := g.disksNeedFence(); got != step.want {
				t.Errorf("step %d: got %v, want %v", i, got, step.want)
			}
		}
	})
}
