package doctor

import (
	"archive/zip"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/doctor"
	"gregor/internal/base/health"
	"gregor/internal/cli/tooltest"
	"gregor/internal/network/refusal"
)

// startBroker starts a fake healthy broker that reports the given web.listener. The optional
// callback can modify each response.
func startBroker(t *testing.T, web string, change func(kmsg.Response)) string {
	return tooltest.Broker(t, func(_ kmsg.Request, resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.DescribeClusterResponse:
			r.ClusterAuthorizedOperations = 1 << kmsg.ACLOperationDescribe
			health.Answer{}.Put(&r.UnknownTags)
			refusal.Answer{}.Put(r)
		case *kmsg.DescribeConfigsResponse:
			r.Resources = []kmsg.DescribeConfigsResponseResource{{Configs: []kmsg.DescribeConfigsResponseResourceConfig{
				{Name: "web.listener", Value: &web},
				{Name: "marked", Value: new("hunter2"), IsSensitive: true},
				{Name: "plugin.password", Value: new("hunter2")},
				{Name: "plugin.url", Value: new("https://me:hunter2@idp.invalid/")},
			}}}
		case *kmsg.DescribeLogDirsResponse:
			r.Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "../../data", TotalBytes: 100, UsableBytes: 50}}
		case *kmsg.DescribeQuorumResponse:
			r.Topics = []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{LeaderID: 1}}}}
		}
		if change != nil {
			change(resp)
		}
	})
}

func healthyPages(w http.ResponseWriter, r *http.Request) {
	fmt.Fprintf(w, "# %s\nprocess_open_fds 9\nprocess_max_fds 1e+06\ngregor_time_seconds %f\n",
		r.URL.Path, float64(time.Now().UnixMilli())/1000)
}

func startWeb(t *testing.T, pages http.HandlerFunc) string {
	s := httptest.NewServer(pages)
	t.Cleanup(s.Close)
	return s.URL
}

// expect runs `gregor doctor` and checks its exit code. The want argument lists the checks whose
// result should not be "ok".
func expect(t *testing.T, wantCode int, want, addr string, args ...string) {
	t.Helper()
	code, out, errs := tooltest.Run(t, Command(), "", append(args, "--bootstrap-server", addr, "--interval-ms", "1", "--output", "json")...)
	var r doctor.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != wantCode || notOK(r) != want {
		t.Errorf("want exit code %d and %q, got %d (%v)\n%s%s", wantCode, want, code, err, text(r.Lines()), errs)
	}
}

const withoutWeb = "health not checked, clocks not checked, file-limits not checked"

func TestMissingHTTPListenerIsReported(t *testing.T) {
	addr := startBroker(t, "", nil)
	expect(t, 0, withoutWeb, addr)
	expect(t, exitNotChecked, withoutWeb, addr, "--strict")
}

func TestMissingPermissionIsReported(t *testing.T) {
	denied := kerr.ClusterAuthorizationFailed.Code
	addr := startBroker(t, "", func(resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.DescribeClusterResponse:
			r.ClusterAuthorizedOperations = 0
			health.Answer{Denied: true}.Put(&r.UnknownTags)
			refusal.Answer{OnlyOwn: true}.Put(r)
		case *kmsg.DescribeConfigsResponse:
			r.Resources[0].ErrorCode = denied
		case *kmsg.DescribeLogDirsResponse:
			r.ErrorCode, r.Dirs = denied, nil
		case *kmsg.DescribeQuorumResponse:
			r.ErrorCode, r.Topics = denied, nil
		}
	})
	checks := strings.Fields(
		"quorum health problems refusals offline-partitions replicas min-insync-replicas " +
			"disks groups transactions settings clocks file-limits")
	expect(t, 0, strings.Join(checks, " not checked, ")+" not checked", addr)
}

func TestUnreadyNodeIsReported(t *testing.T) {
	web := startWeb(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ready" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		healthyPages(w, r)
	})
	expect(t, exitWarning, "health warning", startBroker(t, web, nil))
}

func TestRedirectIsNotFollowed(t *testing.T) {
	web := startWeb(t, http.RedirectHandler(startWeb(t, healthyPages), http.StatusFound).ServeHTTP)
	expect(t, 0, withoutWeb, startBroker(t, web, nil))
}

func TestHTTPSNeedsATrustedCertificate(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(healthyPages))
	defer s.Close()
	addr := startBroker(t, s.URL, nil)
	expect(t, 0, withoutWeb, addr) // the certificate is not trusted
	certificate := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	dir := tooltest.WriteFiles(t, map[string]string{
		"client": "ssl.truststore.type=PEM\nssl.truststore.certificates=" + strings.ReplaceAll(certificate, "\n", `\n`),
	})
	expect(t, 0, "", addr, "--command-config", filepath.Join(dir, "client"))
}

func TestUnresponsiveServerIsReported(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	code, out, errs := tooltest.Run(t, Command(), "", "--bootstrap-server", l.Addr().String(), "--timeout-ms", "50")
	if code != 1 || out != "" || !strings.Contains(errs, "no answer within --timeout-ms") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

func TestBundleIsSavedToAFile(t *testing.T) {
	addr, path := startBroker(t, startWeb(t, healthyPages), nil), filepath.Join(t.TempDir(), "b.zip")
	expect(t, 0, "", addr, "--bundle", path, "--strict")
	if code, _, errs := tooltest.Run(t, Command(), "", "--bootstrap-server", addr, "--bundle", path); code != 1 ||
		!strings.Contains(errs, "exists") {
		t.Errorf("a second bundle of the same name: exit code %d, %s", code, errs)
	}
	archive, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	want := map[string]string{
		"findings.txt": "No problems", "findings.json": `"ok"`, "metadata.json": "../../data", "topic-settings.json": "{}",
		"brokers/1/settings.json": "web.listener", "brokers/1/metrics.txt": "/metrics", "brokers/1/log.txt": "/debug/logs",
		"brokers/1/goroutines.txt": "/goroutine", "brokers/1/heap.pprof": "/heap",
	}
	if len(archive.File) != len(want) {
		t.Errorf("%d files, want %d", len(archive.File), len(want))
	}
	for name, part := range want {
		if data, err := fs.ReadFile(archive, name); err != nil ||
			!strings.Contains(string(data), part) || strings.Contains(string(data), "hunter2") {
			t.Errorf("%s must have %q and no secret: %v\n%s", name, part, err, data)
		}
	}
}

func notOK(r doctor.Report) string {
	var checks []string
	for _, c := range r.Checks {
		if c.Status != doctor.StatusOK {
			checks = append(checks, c.Name+" "+string(c.Status))
		}
	}
	return strings.Join(checks, ", ")
}
