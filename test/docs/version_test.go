package docs

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/base/buildinfo"
	"gregor/test/docs/page"
	"gregor/test/kit"
)

// releaseNumber returns the version without the suffix of a build or a release candidate.
func releaseNumber() string { return regexp.MustCompile(`^[\d.]+`).FindString(buildinfo.Version()) }

func TestChangelogAndUpgradePageNameThisRelease(t *testing.T) {
	number := releaseNumber()
	if newest := heading.FindAllStringSubmatch(page.Read(t, "CHANGELOG.md"), 2)[1][1]; newest != number {
		t.Errorf("the first section of the changelog is %q, want %q", newest, number)
	}
	if !strings.Contains(page.Read(t, "docs/operate/upgrade.md"), "\n| "+number+" |") {
		t.Errorf("the table of releases in docs/operate/upgrade.md has no row for %s", number)
	}
}

func TestEachKindOfServerShowsItsVersion(t *testing.T) {
	t.Parallel()
	s := page.NewSite(t)
	printed := s.Sh("gregor version", "gregor  "+releaseNumber())
	version, commit := printed.Find(`gregor  (\S+)`), printed.Find(`commit  (\S+)`)

	const voters = "controller.quorum.voters=1@localhost:19092"
	s.Append("config/zookeeper.properties", page.Block(t, "docs/operate/monitoring.md", "metricsProvider"))
	servers := map[int]*page.Job{
		8090: s.Background("zookeeper-server-start.sh config/zookeeper.properties"),
		8092: s.Node("config/kraft/broker4.properties", voters, "web.listener=http://localhost:8092", "web.console=open"),
		8093: s.Node("config/kraft/controller1.properties", voters, "web.listener=http://localhost:8093"),
	}
	for port, server := range servers {
		server.Prints(" version=" + version)
		awaitText(t, s.Addr(port)+"/metrics", fmt.Sprintf("gregor_build_info{version=%q,commit=%q} 1", version, commit))
	}
	awaitText(t, s.Addr(8092)+"/brokers", version)
}

// awaitText waits until the HTTP response from an address contains a text.
func awaitText(t *testing.T, address, want string) {
	t.Helper()
	kit.Eventually(t, func() error {
		resp, err := http.Get("http://" + address)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err == nil && !strings.Contains(html.UnescapeString(string(body)), want) {
			return fmt.Errorf("%s: got %.300q, want %q in it", address, body, want)
		}
		return err
	})
}
