package console

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"gregor/test/kit"
)

var (
	screenshots = flag.Bool("screenshots", false, "write the screenshots to docs/operate/console")
	reviewDir   = flag.String("review", "", "write pictures of more pages, in their full length, to this directory")
)

func TestMain(m *testing.M) { kit.Main(m) }

// browser is a Chromium with one tab.
type browser struct {
	t    *testing.T
	ctx  context.Context
	base string
}

func newBrowser(t *testing.T, options ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	if os.Getenv("GREGOR_BROWSER") != "1" {
		t.Skip("set GREGOR_BROWSER=1 to test in Chromium")
	}
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	t.Cleanup(cancel)
	options = append(chromedp.DefaultExecAllocatorOptions[:], options...)
	ctx, cancel = chromedp.NewExecAllocator(ctx, append(options, chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.WSURLReadTimeout(kit.Patience),
		chromedp.Flag("disable-lcd-text", true),
		chromedp.Flag("force-prefers-reduced-motion", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1"))...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	// All tests run on a phone's screen, where a page is hardest to fit.
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(390, 800)); err != nil {
		t.Fatalf("cannot start Chromium (on Debian: apt-get install chromium): %v", err)
	}
	return &browser{t: t, ctx: ctx}
}

// withConsole returns broker settings that enable the web console on a free port, followed by the
// given settings.
func withConsole(extra ...string) []string {
	return append([]string{
		"web.listener=http://localhost:0", "web.console=open", "offsets.topic.num.partitions=3",
		"share.coordinator.state.topic.num.partitions=1",
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		"transaction.state.log.num.partitions=1", "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
	}, extra...)
}

func consoleURL(t *testing.T, s *kit.Server) string {
	t.Helper()
	return kit.AwaitMatch(t, s.Log, `serving HTTP.*(https?://localhost:\d+)`)[1]
}

// start starts one broker, and a browser for its console.
func start(t *testing.T, extra ...string) (*browser, *kit.Server) {
	b := newBrowser(t)
	s := kit.Start(t, kit.Options{Ours: true, Extra: withConsole(extra...)})
	b.base = consoleURL(t, s)
	return b, s
}

// call returns a JavaScript expression that calls the function with the given arguments.
func call(function string, args ...any) string {
	encoded, _ := json.Marshal(append([]any{}, args...))
	return fmt.Sprintf("(%s)(...%s)", function, encoded)
}

func (b *browser) eval(function string, args ...any) string {
	b.t.Helper()
	result, err := chromedp.Run(b.ctx, chromedp.Evaluate[string]("String("+call(function, args...)+")"))
	if err != nil {
		b.t.Fatalf("%v with %v", err, args)
	}
	return result
}

// flaws is a JavaScript function that lists the defects of the current page, such as injected
// markup or inputs without labels.
const flaws = `() => Object.entries({
	"markup of a user": window.injected || document.querySelector("main img, main script, #injected"),
	"something from elsewhere": performance.getEntriesByType("resource").some(r => !r.name.startsWith(location.origin)),
	"200 KB or more": performance.getEntries().reduce((sum, e) => sum + (e.initiatorType != "other" && e.decodedBodySize || 0), 0) >= 200000,
	"wider than the screen": document.documentElement.scrollWidth > innerWidth,
	"a cell off a phone's screen": innerWidth < 400 &&
		[...document.querySelectorAll("td, td *")].some(e => e.getBoundingClientRect().right > innerWidth),
	"not one heading": document.querySelectorAll("h1").length != 1,
	"an input without label": [...document.querySelectorAll("input:not([type=hidden]), select, textarea")].some(e => !e.labels.length),
	"a control without name": [...document.querySelectorAll("a, button, th")].some(e => !e.textContent.trim()),
	"an id twice": [...document.querySelectorAll("[id]")].some(e => document.getElementById(e.id) != e),
}).filter(e => e[1]).map(e => location.href + ": " + e[0])`

func (b *browser) check() {
	b.t.Helper()
	if found := b.eval(flaws); found != "" {
		b.t.Error(found)
	}
}

// navigate performs a browser action that loads a page, and then checks the new page.
func (b *browser) navigate(action chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, kit.Patience)
	defer cancel()
	_, err := chromedp.RunResponse(ctx, action)
	kit.Must(b.t, err)
	b.check()
}

func (b *browser) navigateBy(function string, args ...any) {
	b.t.Helper()
	b.navigate(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := chromedp.Evaluate[bool](call(function, args...)+", true")(ctx, t)
		return err
	}))
}

// navigateDuring waits for the page that the browser loads because of a change elsewhere.
func (b *browser) navigateDuring(change func()) {
	b.t.Helper()
	b.navigate(chromedp.Func(func(context.Context, *chromedp.Target) error {
		change()
		return nil
	}))
}

func (b *browser) open(path string) {
	b.t.Helper()
	b.navigate(chromedp.Navigate(b.base + path))
}

// follow clicks the first link that has the given text.
func (b *browser) follow(text string) {
	b.t.Helper()
	b.see("a", text)
	b.navigateBy(`text => [...document.links].find(a => a.textContent == text).click()`, text)
}

// submit fills in a form with NAME=VALUE, and clicks its button.
func (b *browser) submit(form string, fields ...string) {
	b.t.Helper()
	b.navigateBy(`(id, fields) => {
		const form = document.getElementById(id);
		for (const f of fields ?? []) form.elements[f.split("=")[0]].value = f.slice(f.indexOf("=") + 1);
		form.querySelector("button").click();
	}`, form, fields)
}

// act submits a form whose action must succeed.
func (b *browser) act(form string, fields ...string) {
	b.t.Helper()
	b.submit(form, fields...)
	if b.text(".message.good") == "" {
		b.t.Fatalf("%s is refused: %s", form, b.text("[role=alert]"))
	}
}

// refused submits a form whose action must fail.
func (b *browser) refused(reason, form string, fields ...string) {
	b.t.Helper()
	b.submit(form, fields...)
	if got := b.text("[role=alert]"); !strings.Contains(got, reason) {
		b.t.Fatalf("%s: got the problem %q, want %q", form, got, reason)
	}
}

// destroy submits the form of a destructive action, which the user must confirm by typing a name.
// It first checks that a wrong name is refused.
func (b *browser) destroy(form, name string, fields ...string) {
	b.t.Helper()
	b.refused("to confirm", form, append(fields, "confirm=wrong")...)
	b.act(form, append(fields, "confirm="+name)...)
}

// text returns the text of all elements that match a CSS selector, with whitespace collapsed.
func (b *browser) text(selector string) string {
	b.t.Helper()
	return strings.Join(strings.Fields(b.eval(`s => [...document.querySelectorAll(s)].map(e => e.innerText).join(" ")`, selector)), " ")
}

// see waits until the elements that match a CSS selector contain all the texts. It does not reload
// the page.
func (b *browser) see(selector string, texts ...string) {
	b.t.Helper()
	kit.Eventually(b.t, func() error {
		got := b.text(selector)
		for _, want := range texts {
			if !strings.Contains(got, want) {
				return fmt.Errorf("%s lacks %q; the page has: %.2000s", selector, want, b.text("body"))
			}
		}
		return nil
	})
}

// count waits until a CSS selector matches exactly the wanted number of elements.
func (b *browser) count(selector string, want int) {
	b.t.Helper()
	kit.Eventually(b.t, func() error {
		if got := b.eval(`s => document.querySelectorAll(s).length`, selector); got != strconv.Itoa(want) {
			return fmt.Errorf("%s finds %s, want %d; the page has: %.2000s", selector, got, want, b.text("body"))
		}
		return nil
	})
}

// screenshot checks the page at desktop width, in the "light" or "dark" colour scheme. If the
// screenshots flag is set, it also saves an image in docs/operate/console.
func (b *browser) screenshot(name, scheme string) {
	b.t.Helper()
	if b.text("#pause") != "" {
		b.see("#status", "Live")
	}
	b.review(name)
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia,
		emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	kit.Must(b.t, err)
	kit.Must(b.t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1200, 900)))
	height, err := strconv.ParseInt(b.eval(`() => Math.min(960, document.body.offsetHeight)`), 10, 64)
	kit.Must(b.t, err)
	kit.Must(b.t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1200, height)))
	b.check()
	if dark := b.eval(`() => getComputedStyle(document.body).backgroundColor.match(/\d+/)[0] < 128`); dark != fmt.Sprint(scheme == "dark") {
		b.t.Errorf("the background is not %s", scheme)
	}
	png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	kit.Must(b.t, err)
	if *screenshots {
		kit.Must(b.t, os.WriteFile(filepath.Join(kit.Root(), "docs", "operate", "console", name+".png"), png, 0o644))
	}
	kit.Must(b.t, chromedp.Do(b.ctx, chromedp.EmulateViewport(390, 800)))
}

// review saves screenshots of the page at two widths, if the -review flag names a directory.
func (b *browser) review(name string) {
	b.t.Helper()
	if *reviewDir == "" {
		return
	}
	for _, width := range []int64{1200, 390} {
		kit.Must(b.t, chromedp.Do(b.ctx, chromedp.EmulateViewport(width, 800)))
		png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
		kit.Must(b.t, err)
		kit.Must(b.t, os.WriteFile(filepath.Join(*reviewDir, fmt.Sprintf("%s-%d.png", name, width)), png, 0o644))
	}
}
