package docs

import (
	"encoding/json"
	"os"
	"os/exec"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

func TestEmbeddingPage(t *testing.T) {
	if os.Getenv("GREGOR_MANUAL") == "" {
		t.Skip("the page needs a git clone, and go mod tidy may download modules; set GREGOR_MANUAL=1, as the gate does")
	}
	t.Parallel()
	p := page.Open(t, "docs/applications/embedding.md", "git", "go")
	p.Timeout = 5 * kit.Patience // The commands clone this repository, and may download modules.
	p.Env = append(p.Env, goEnvironment(t)...)
	p.Env = append(p.Env, "GREGOR_URL="+kit.Root())
	p.Sh("git config --global protocol.file.allow always && git config --global safe.directory '*' && go telemetry off")
	p.Write("shop/cluster_test.go", p.Block("package shop"))
	p.Write("shop/broker_test.go", `package shop

import (
	"context"
	"testing"

	"gregor"
)

func TestOneBroker(t *testing.T) {
	if err := start(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func start(ctx context.Context) error {`, p.Block("gregor.Start("), "return nil", "}")
	p.Sh("cd shop")
	p.Sh("git init && go mod init shop")
	p.Run("go doc", "func StartCluster(")
	p.Sh("go list -test -deps .", "gregor/internal/node")

	// The examples are built in this repository's module, most of whose packages are compiled
	// already.
	build := exec.CommandContext(t.Context(), "go", "test", "-C", kit.Root(),
		"-c", "-vet=off", "-ldflags=-s", "-o", p.Path("shop/shop.test"),
		p.Path("shop/cluster_test.go"), p.Path("shop/broker_test.go"))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	p.Sh("./shop.test -test.v", "PASS: TestOneBroker", "PASS: TestLostAcknowledgement")
}

// goEnvironment returns the variables with which Go uses the same caches, proxy and flags as for
// this test.
func goEnvironment(t *testing.T) (env []string) {
	t.Helper()
	out, err := exec.Command("go", "env", "-json", "GOCACHE", "GOMODCACHE", "GOPATH",
		"GOPROXY", "GOSUMDB", "GONOSUMDB", "GOFLAGS", "GOTOOLCHAIN", "CGO_ENABLED").Output()
	if err != nil {
		t.Fatal(err)
	}
	var values map[string]string
	if err := json.Unmarshal(out, &values); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"SSL_CERT_FILE", "HTTPS_PROXY", "NO_PROXY"} {
		values[name] = os.Getenv(name)
	}
	for name, value := range values {
		env = append(env, name+"="+value)
	}
	return env
}
