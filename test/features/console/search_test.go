package console

import (
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// slowSite has v0 at the start of its topic. A quota keeps the console from v1 until hurry is
// called.
func slowSite(t *testing.T) (s *site, hurry func()) {
	s = newSite(t, 1, keepOld, "quota.window.num=2")
	s.write(0, 1, 1)
	for range 300 {
		s.fill(100)
	}
	s.write(1, 2, 1)
	quota := func(change ...string) {
		kit.MustTool(t, "configs", append(change, "--bootstrap-server", s.Addr, "--alter", "--client", "gregor-console")...)
	}
	quota("--add-config", "consumer_byte_rate=400000")
	return s, func() { quota("--delete-config", "consumer_byte_rate") }
}

// slowSearch opens a search for both records of a slowSite.
func slowSearch(b *browser) (hurry func()) {
	s, hurry := slowSite(b.t)
	b.base = s.base
	kit.Must(b.t, chromedp.Do(b.ctx, chromedp.Navigate(b.base+logRecords+"&from=oldest&where=value.n+<+2")))
	return hurry
}

func TestASearchIsStoppedAndContinuedWithItsMatches(t *testing.T) {
	b := newBrowser(t)
	hurry := slowSearch(b)
	b.see("#records", "Searching", "of 30,002 offsets", "v0")
	if address := b.eval(`() => location.search`); !strings.Contains(address, "search=") {
		t.Errorf("going back to %s would begin the search again", address)
	}
	b.review("searching")
	b.follow("Stop")
	b.see("#records", "is stopped", "v0")
	b.follow("Continue")
	b.see("#records", "Searching")
	hurry()
	b.see("#records", "reached the end", "v0", "v1")
	b.count("tbody tr", 2)
	b.count("#pause[hidden]", 1)
	b.follow("30001")
	b.see("h2", "Send again")
	b.refused("no topic", "send-again", "topic=absent")
	b.refused("created again", "send-again", "topic=log", "topic-id=00")
	b.act("send-again")
	b.see("main", "Offset 30002", "v1")
}

func TestASearchFinishesWithoutJavaScript(t *testing.T) {
	b := newBrowser(t)
	_, err := chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	kit.Must(t, err)
	slowSearch(b)()
	kit.AwaitText(t, func() string {
		// This fails while the page reloads itself.
		text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("location.search + document.body.innerText"))
		return text
	}, "search=", "reached the end", "v0", "v1")
}

func TestTheLiveViewLosesNoRecordToItsOlderPages(t *testing.T) {
	b := newBrowser(t)
	s := newSite(t, 3, keepOld)
	b.base = s.base
	b.open(logRecords)
	var names []string
	for _, count := range []int{20, 10, 60, 3} {
		names = append(names, s.write(len(names), len(names)+count, 3)...)
		// Partitions are written in any order. A last record in each shows that the page has all.
		last := s.write(len(names), len(names)+3, 3)
		names = append(names, last...)
		b.see("tbody", last...)
	}
	got := valueName.FindAllString(b.text("tbody"), -1)
	for strings.Contains(b.text(".links"), "Older") {
		b.follow("Older")
		got = append(got, valueName.FindAllString(b.text("tbody"), -1)...)
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(names))) {
		t.Errorf("the pages have %v, want each of %d records once", got, len(names))
	}

	b.follow("First page")
	producer := kit.Client(t, s.Addr, kgo.TransactionalID("transfer"))
	kit.Must(t, producer.BeginTransaction())
	kit.Produce(t, producer, &kgo.Record{Topic: "log"})
	b.see("tbody", "undecided")
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryAbort))
	b.see("tbody", "aborted")
	b.review("aborted")
}

func TestOldRecordsOfABrokerThatComesBackAreNotShownAsTheNewest(t *testing.T) {
	b := newBrowser(t)
	c := kit.StartCluster(t, kit.ClusterOptions{Extra: withConsole(keepOld)})
	addr := c.Node(1).Addr
	kit.MustTool(t, "topics", "--bootstrap-server", addr, "--create", "--topic", "log", "--replica-assignment", "3,1")
	b.base = consoleURL(t, c.Node(1))
	s := &site{c.Node(1), t, b.base, kit.Client(t, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))}
	s.write(0, 30, 1)
	kit.Produce(t, s.producer, &kgo.Record{Topic: "log", Partition: 1, Value: []byte("v30")})
	kit.Must(t, c.Node(3).Stop())
	s.expect(http.StatusBadRequest, logRecords+"&export=json", "artition 0")
	b.open(logRecords)
	b.see("#records", "v30")
	b.count("#records .problem", 1)
	c.Node(3).Restart(t)
	b.see("tbody", "v29")
	b.count("#records .problem", 0)
	if got := b.text("tbody tr:first-child"); !strings.Contains(got, "v30") {
		t.Errorf("the first row is %q, want v30", got)
	}
}

func TestFinishedSearchesKeepNoRecordsInMemory(t *testing.T) {
	t.Parallel()
	const searches, recordBytes = 50, 8 << 20
	s := newSite(t, 1)
	packer := kit.Client(t, s.Addr, kgo.ProducerBatchMaxBytes(32<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	kit.Produce(t, packer, &kgo.Record{Topic: "log", Value: []byte(strings.Repeat("x", recordBytes))})
	before := s.ResidentBytes()
	for range searches {
		s.expect(http.StatusOK, logRecords+"&where=offset>0", "reached the end")
	}
	if grown := s.ResidentBytes() - before; grown > searches*recordBytes*3/4 {
		t.Errorf("the broker has grown by %d MiB, want much less than a record for each search", grown>>20)
	}
}

func TestProducersDoNotNoticeSearches(t *testing.T) {
	kit.SoakOnly(t)
	const period = 15 * time.Second
	s := newSite(t, 1)
	s.fill(100_000)
	kit.CreateTopic(t, s.Addr, "orders", 1)
	producer := kit.Client(t, s.Addr, kgo.ProducerLinger(0))
	measure := func() (median, p99, cpu time.Duration) {
		var times []time.Duration
		before := kit.CPU(s.Pid())
		for began, tick := time.Now(), time.Tick(2*time.Millisecond); time.Since(began) < period; <-tick {
			sent := time.Now()
			kit.Produce(t, producer, &kgo.Record{Topic: "orders"})
			times = append(times, time.Since(sent))
		}
		slices.Sort(times)
		return times[len(times)/2], times[len(times)*99/100], kit.CPU(s.Pid()) - before
	}
	quietMedian, quietP99, quietCPU := measure()
	var finished atomic.Int32
	for _, query := range slices.Repeat([]string{"&text=absent", "&from=oldest&where=value.n>1", "&export=csv"}, 2) {
		keepDoing(t, time.Millisecond, func(int) {
			resp, err := http.DefaultClient.Do(kit.MustGet(http.NewRequestWithContext(t.Context(), "GET", s.base+logRecords+query, nil)))
			if err != nil {
				return
			}
			defer resp.Body.Close()
			if _, err := io.Copy(io.Discard, resp.Body); err == nil && resp.StatusCode == http.StatusOK {
				finished.Add(1)
			}
		})
	}
	median, p99, cpu := measure()
	t.Logf("without searches: median %v, p99 %v; then %d searches of 100 MB, with a peak of %d MiB",
		quietMedian, quietP99, finished.Load(), kit.PeakBytes(s.Pid())>>20)
	kit.Until(t, "a search has finished", func() bool { return finished.Load() > 0 })
	kit.AtMost(t, "the median produce", median, quietMedian*3/2+200*time.Microsecond)
	kit.AtMost(t, "the 99th percentile of produces", p99, 2*quietP99+3*time.Millisecond)
	// The garbage collector's work is not in the budget of an eighth of the processors.
	kit.AtMost(t, "the processor time of the searches", cpu-quietCPU, period*time.Duration(min(8, runtime.GOMAXPROCS(0)))/5)
}
