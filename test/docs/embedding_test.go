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
	if !kit.Complete() {
		t.Skip("the page needs a git clone, and go mod tidy may download modules; set GREGOR_COMPLETE=1, as the gate does")
	}
	t.Parallel()
	p := page.Open(t, "docs/applications/embedding.md", "git", "go")
	p.Timeout = 5 * kit.Patience // The commands fetch this repository, and may download modules.
	p.Env = append(p.Env, goEnvironment(t)...)
	serveRepository(p, "https://git.example.com/kafka/gregor")
	// With a module cache of its own, the test leaves no copy of gregor in the user's cache. It
	// takes the other modules from that cache if they are there.
	p.Sh(`export GOPROXY="file://$GOMODCACHE/cache/download,$GOPROXY"`)
	p.Env = append(p.Env, "GOSUMDB=off")
	p.Sh("export GOMODCACHE=/tmp/modules")
	p.Sh(`export GOFLAGS="$GOFLAGS -modcacherw"`)
	p.Sh("go telemetry off")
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
	p.Sh("go mod init shop")
	p.Run("go doc", "func StartCluster(")
	p.Sh("cat go.mod", "replace gregor => git.example.com/kafka/gregor.git v0.0.0-")
	const listPackages = "go list -test -deps -f '{{.Dir}}' ."
	p.Sh(listPackages, "/git.example.com/kafka/gregor.git@")

	if err := os.Symlink(kit.Root(), p.Path("gregor")); err != nil {
		t.Fatal(err)
	}
	p.Rest()
	p.Sh(listPackages, "/gregor/internal/node")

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

// serveRepository makes git read a local repository in place of the URL, and forbids git to use the
// network. The branch main of that repository has one commit, with the files of this one's HEAD.
func serveRepository(p *page.Page, url string) {
	p.Env = append(p.Env, "SOURCE="+kit.Root(), "URL="+url)
	p.Sh(`git config --global protocol.allow never
		git config --global protocol.file.allow always
		git config --global safe.directory '*'
		git config --global "url.file://$PWD/served.insteadOf" "$URL"
		git init --quiet --bare --initial-branch=main served.git
		git -C "$SOURCE" rev-parse --path-format=absolute --git-path objects >served.git/objects/info/alternates
		tree=$(git -C "$SOURCE" rev-parse 'HEAD^{tree}')
		commit=$(git -C served.git -c user.name=Reader -c user.email=reader@example.com commit-tree -m gregor "$tree")
		git -C served.git update-ref refs/heads/main "$commit"`)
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
