package owner

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

type stateCatalog struct{ catalog.State }

func (*stateCatalog) Loaded(context.Context) error                 { return nil }
func (*stateCatalog) Sync(context.Context, tiered.Partition) error { return nil }

func (c *stateCatalog) View(p tiered.Partition) (catalog.View, error) { return c.State.View(p), nil }

// scene is the test fixture for a cluster that has segments in the remote store.
type scene struct {
	*site
	bucket *layout.Bucket
	known  stateCatalog
	files  Files
	places Places
	cutOff atomic.Bool // the broker cannot reach the controllers
}

func newScene(t *testing.T) *scene {
	s := &site{t: t, store: storetest.NewMemory()}
	return &scene{site: s, files: "12.500 13.600", bucket: layout.New(s.store, layout.Options{Prefix: "p/"})}
}

func segmentAt(i int64) tiered.Segment {
	return tiered.Segment{
		Partition: tiered.Partition{Topic: "t", TopicID: metadata.UUID{1: 7}},
		ID:        metadata.UUID{1: 8, 2: byte(i)},
		First:     10 * i,
		Last:      10*i + 9,
		Epochs:    []logfile.EpochStart{{}},
		EventMs:   time.Now().UnixMilli(),
	}
}

func (s *scene) record(i int64, broker int32) {
	finished := segmentAt(i)
	finished.State = tiered.CopyFinished
	finished.Broker = broker
	err := errors.Join(s.known.Apply(catalog.Record{Kind: catalog.AddSegment, Segment: segmentAt(i)}),
		s.known.Apply(catalog.Record{Kind: catalog.UpdateSegment, Segment: finished}))
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) put(key string) {
	time.Sleep(time.Second)
	s.store.SetBytes(key, []byte("{}"))
}

func (s *scene) upload(i int64)   { s.put(s.bucket.Keys(segmentAt(i)).Manifest) }
func (s *scene) backUp(c Cluster) { s.put(c.Key("p/", "broker-1.json.gz")) }

func (s *scene) start() broker {
	e := &Evidence{Bucket: s.bucket, Catalog: &s.known}
	e.Image = func() *metadata.Image { return metadata.NewImage("same") }
	e.AwaitMetadata = func(context.Context) error {
		if s.cutOff.Load() {
			return errors.New("no controller answers")
		}
		return nil
	}
	g := s.guard(1)
	g.Self.Files = s.files
	g.Self.Places = s.places
	e.Self = g.Self
	e.Registered = g.Registered
	g.MayClaim = e.MayClaim
	g.MayResume = e.MayResume
	return s.run(g)
}

func TestAFreePrefixIsClaimedOnlyOnEvidence(t *testing.T) {
	for _, c := range []struct {
		name               string
		inCatalog, inStore int64 // the number of segments in the remote log metadata, and in the store
		copiedBy           int32
		reader             bool
		writers            []Cluster // clusters that wrote backups, oldest first
		want               error
	}{
		{name: "a cluster that comes from Apache Kafka", inCatalog: 1, inStore: 1},
		{name: "a wrong bucket", inCatalog: 1, want: ErrOtherStore},
		{name: "the prefix of another cluster", inStore: 1, want: ErrNotOwner},
		{name: "a drill", inCatalog: 1, inStore: 1, reader: true, want: ErrNotOwner},
		{name: "a drill, after the claim was removed", inCatalog: 1, inStore: 1, writers: []Cluster{second}, want: ErrNotOwner},
		{name: "a drill, after the folder was removed", inCatalog: 1, inStore: 1, copiedBy: -1, want: ErrNotOwner},
		{name: "an old copy, after the folder was removed", inCatalog: 1, inStore: 2, want: ErrBehind},
		{name: "a former owner, after the claim was removed", inCatalog: 1,
			inStore: 1, writers: []Cluster{first, second}, want: ErrNotOwner},
		{name: "the owner, after the claim was removed", inCatalog: 1, inStore: 1, writers: []Cluster{second, first}},
		{name: "a new cluster, and it is the turn of another broker", want: ErrNotYet},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScene(t)
			for i := range c.inCatalog {
				s.record(i, c.copiedBy)
			}
			for i := range c.inStore {
				s.upload(i)
			}
			for _, writer := range c.writers {
				s.backUp(writer)
			}
			if c.reader {
				s.put(first.Key("p/", ReadOnlyName))
			}
			b := s.start()
			time.Sleep(time.Minute)
			err := b.Allow(t.Context())
			if _, claimed := s.store.Bytes("p/" + ClaimName); !errors.Is(err, c.want) || claimed != (c.want == nil) {
				t.Errorf("%s: Allow gives %v and has claimed: %v; want %v", c.name, err, claimed, c.want)
			}
		})
	}
}

// withSegment runs a test on a stopped cluster that has uploaded one segment to the remote store.
func withSegment(t *testing.T, test func(t *testing.T, s *scene)) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		s.record(0, 1)
		s.upload(0)
		test(t, s)
	})
}

func TestACopyDoesNotGetAClaimThatWasDeleted(t *testing.T) {
	withSegment(t, func(t *testing.T, s *scene) {
		one := s.start()
		one.wantAfter(time.Minute, nil)
		elsewhere := &scene{site: s.copyTo("copy"), bucket: s.bucket}
		elsewhere.record(0, 1)
		s.store.Remove("p/" + ClaimName)
		copied := elsewhere.start()
		copied.wantNoWritesFor(time.Minute)
		one.wantAfter(0, nil)

		one.crash()
		s.store.Remove("p/" + ClaimName)
		copied.wantNoWritesFor(5 * time.Minute)
		s.start().wantAfter(time.Minute, nil)
	})
}

func TestAnOldCopyOfTheBucketIsNotTakenOver(t *testing.T) {
	withSegment(t, func(t *testing.T, s *scene) {
		one := s.start()
		one.wantAfter(time.Minute, nil)
		one.crash()
		s.record(1, 2)
		one = s.start()
		one.wantAfter(time.Minute, ErrOtherStore)
		s.upload(1)
		one.wantAfter(time.Minute, nil)
	})
}

const olderClaim = `{"version": 1, "cluster_id": "same", "metadata_topic_id": "AAEAAAAAAAAAAAAAAAAAAA", "lease_ms": 5000}`

func TestAClaimWithoutATokenIsTakenUpOnlyWithTheOperatorsConsent(t *testing.T) {
	for _, c := range []struct {
		name                    string
		anyDirectories, hasMore bool
		want                    error
	}{
		{name: "the cluster may be a copy", want: errNoToken},
		{name: "copies are allowed", anyDirectories: true},
		{name: "copies are allowed, but the store has newer segments", anyDirectories: true, hasMore: true, want: ErrBehind},
	} {
		t.Run(c.name, func(t *testing.T) {
			withSegment(t, func(t *testing.T, s *scene) {
				s.store.SetBytes("p/"+ClaimName, []byte(olderClaim))
				if c.anyDirectories {
					s.put("p/" + AnyDirectoriesName)
				}
				if c.hasMore {
					s.upload(1)
				}
				s.start().wantAfter(10*time.Minute, c.want)
			})
		})
	}
}

func TestARunningWriterGoesOnIfTheFirstWriterOfANewClaimIsSilent(t *testing.T) {
	for story, want := range map[string]error{"its cluster": nil, "a copy": ErrBehind, "replaced": ErrCopiedFiles, "cut off": ErrNotYet} {
		withSegment(t, func(t *testing.T, s *scene) {
			one := s.start()
			one.wantAfter(time.Minute, nil)
			claimant := s.site
			switch story {
			case "a copy":
				claimant = s.copyTo("copy")
			case "replaced":
				s.guard(1)
			case "cut off":
				s.cutOff.Store(true)
			}
			claim, readErr := Read(t.Context(), s.store, "p/")
			token, tokenErr := claimant.tokens.NewToken(t.Context())
			claim.Token = token
			claim.writers = []Process{claimant.guard(2).Self}
			if err := errors.Join(readErr, tokenErr, write(t.Context(), s.store, "p/", claim)); err != nil {
				t.Fatal(err)
			}
			one.wantAfter(time.Minute, want)
			if s.cutOff.Swap(false) {
				one.wantAfter(time.Minute, nil)
			}
		})
	}
}

func TestOnlyTheFilesOfAFormerWriterResumeByThemselves(t *testing.T) {
	for _, c := range []struct {
		name     string
		files    Files
		isMarked bool
		want     error
	}{
		{name: "a copy", files: "20.700 21.700", want: ErrCopiedFiles},
		{name: "a copy on a new volume with the same inodes", files: "12.700 13.700", want: ErrCopiedFiles},
		{name: "a copy with a store of its own", files: "20.700", isMarked: true},
		{name: "the volume", files: "12.500 13.600"},
		{name: "a machine that tells no times", files: "12.0 13.0"},
		{name: "one file or disk was replaced", files: "20.700 13.600"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, end := range []func(broker){broker.stop, func(b broker) { b.crash() }} {
				withSegment(t, func(t *testing.T, s *scene) {
					one := s.start()
					one.wantAfter(time.Minute, nil)
					end(one)
					if c.isMarked {
						s.put("p/" + AnyDirectoriesName)
					}
					elsewhere := &scene{site: s.copyTo(s.host), bucket: s.bucket, files: c.files}
					elsewhere.start().wantAfter(10*time.Minute, c.want)
					if c.want != nil {
						s.start().wantAfter(answerTime(DefaultLease)+time.Second, nil)
					}
				})
			}
		})
	}
}

func TestAWriterAdmitsABrokerWithNewDisksForGood(t *testing.T) {
	withSegment(t, func(t *testing.T, s *scene) {
		two := s.site.start(2)
		two.wantAfter(time.Minute, nil)
		two.stop()
		one := s.start()
		one.wantAfter(time.Minute, ErrCopiedFiles)
		two = s.site.start(2)
		one.wantAfter(time.Minute, nil)
		two.crash()
		one.crash()
		s.start().wantAfter(time.Minute, nil)
	})
}

func TestABrokerWithoutControllersIsNotTheFirstWriterAfterATakeover(t *testing.T) {
	withSegment(t, func(t *testing.T, s *scene) {
		token, _ := s.tokens.NewToken(t.Context())
		if _, err := Replace(t.Context(), s.store, "p/", Claim{}, first, token); err != nil {
			t.Fatal(err)
		}
		s.cutOff.Store(true)
		s.start().wantAfter(time.Minute, ErrNotYet)
	})
}

func TestABrokerWithANewAddressResumesOnlyInAFormerPlace(t *testing.T) {
	at := func(name, boot, host, path string, device uint64) Places {
		return Machine{Name: name, Boot: boot}.PlacesOf(host, map[string]vfs.Origin{path: {Inode: 2, Device: device}})
	}
	for _, c := range []struct {
		name   string
		places Places
		want   error
	}{
		{"a pod on another node", at("kafka-0", "b", "10.0.0.2", "/data", 8), nil},
		{"a renamed folder in a new container", at("4f2a", "a", "4f2a", "/renamed", 7), nil},
		{"a snapshot on another machine", at("test-0", "b", "10.0.0.2", "/data", 7), ErrElsewhere},
		{"a snapshot in another namespace", at("kafka-0", "b", "kafka-0.test", "/data", 7), ErrElsewhere},
		{"a snapshot beside the volume", at("kafka-0", "a", "10.0.0.1", "/mnt/data", 8), ErrElsewhere},
	} {
		t.Run(c.name, func(t *testing.T) {
			withSegment(t, func(t *testing.T, s *scene) {
				s.places = at("kafka-0", "a", "10.0.0.1", "/data", 7)
				one := s.start()
				one.wantAfter(time.Minute, nil)
				one.stop()
				next := (&scene{site: s.copyTo("new"), bucket: s.bucket, files: s.files, places: c.places}).start()
				next.wantAfter(0, c.want)
				next.wantAfter(10*time.Minute, c.want)
			})
		})
	}
}
