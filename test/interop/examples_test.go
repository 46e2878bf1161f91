package interop

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
	"gregor/test/kit/reference"
)

func TestJavaExamplePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/java.md", "java", "mvn")
	installExamples(t, p)
	useMaven(t, p, "java")
	const program = "java -jar examples/java/target/orders.jar"
	runExample(p, program, func(j *page.Job) { j.Exits(0) })
	// This program reads a properties file, so the command writes the variables into one.
	checkUsualErrors(t, p, "Java", program+` <(
		echo "bootstrap.servers=$KAFKA_BOOTSTRAP_SERVERS"
		test -n "${KAFKA_USERNAME:-}" || exit 0
		grep ^s $SECURE/clients/shop.properties | grep -v ssl.truststore.certificates |
			sed "s/username=.*/username=\"$KAFKA_USERNAME\" password=\"$KAFKA_PASSWORD\";/"
		echo "ssl.truststore.location=$KAFKA_CA_FILE")`)
}

func TestSpringExamplePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/spring.md", "java", "mvn")
	installExamples(t, p)
	useMaven(t, p, "spring")
	runExample(p, "java -jar", func(j *page.Job) { j.PrintsAsShown().Interrupt() })
}

func TestGoExamplePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/go.md", "go")
	installExamples(t, p)
	runExample(p, "examples/go/orders", func(j *page.Job) { j.Exits(0) })
	checkUsualErrors(t, p, "Go", "examples/go/orders")
}

func TestNodeExamplePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/node.md", "node", "npm")
	installExamples(t, p)
	p.Env = append(p.Env, "npm_config_prefer_offline=true", "npm_config_audit=false", "npm_config_update_notifier=false")
	runExample(p, "node examples/node/orders.js", func(j *page.Job) { j.Exits(0) })
	checkUsualErrors(t, p, "Node.js", "node examples/node/orders.js")
}

// The Python page must work for a reader who does not have the folder examples.
func TestPythonExamplePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/python.md", "python3")
	useBuildTools(p)
	p.Write("orders.py", p.Block("def produce"))
	runExample(p, "python orders.py", func(j *page.Job) { j.Exits(0) })
	checkUsualErrors(t, p, "Python", ".venv/bin/python orders.py")
}

func TestPageAboutTestingAnApplication(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/test.md", "python3")
	useBuildTools(p)
	p.Write("with-broker.sh", p.Block("gregor up"))
	p.Write("test_orders.py", p.Block("unittest.TestCase"))
	p.Write("orders.py", page.Block(t, "docs/applications/python.md", "def produce"))
	p.Run("unittest", "read eve: 3 cakes")

	p.Background(`sh with-broker.sh sh -c 'exit 7'`).Exits(7)
	p.Write("three-brokers.sh", strings.Replace(p.Block("gregor up"), "--port 0", "--port 0 --brokers 3", 1))
	p.Sh(`sh three-brokers.sh sh -c 'gregor topics --bootstrap-server $KAFKA_BOOTSTRAP_SERVERS --describe --topic orders'`,
		"ReplicationFactor: 3")
	p.Write("invalid.sh", strings.Replace(p.Block("gregor up"), "--port 0", "--port 0 --override num.partitions=many", 1))
	p.Background("sh invalid.sh true").Exits(1).Prints("num.partitions")
	p.Sh(`! ls -d "$TMPDIR"/tmp.*`)
}

// installExamples copies the examples that git tracks into the page's directory, with the ports of
// the test in place of 9092.
func installExamples(t *testing.T, p *page.Page) {
	names, err := exec.Command("git", "-C", kit.Root(), "ls-files", "examples").Output()
	succeed(t, err)
	for name := range strings.FieldsSeq(string(names)) {
		p.Write(name, page.Read(t, name))
	}
	useBuildTools(p)
}

var buildSetting = regexp.MustCompile(`^(?i:HOME=|XDG_CACHE_HOME=|JAVA_HOME=|GO[A-Z]+=|CGO_|MAVEN_|PIP_|NPM_|NODE_|SSL_|\w+_PROXY=)`)

// useBuildTools gives Maven, Go, pip and npm the settings and the caches of the user who runs the
// test, and the time for a first download.
func useBuildTools(p *page.Page) {
	for _, variable := range os.Environ() {
		if buildSetting.MatchString(variable) {
			p.Env = append(p.Env, variable)
		}
	}
	p.Env = append(p.Env, "GREGOR_PROFILES_FILE="+p.Path("profiles.json"))
	p.Timeout = 10 * kit.Patience
}

// useMaven gives an example a local repository of its own, because Maven does not lock it.
func useMaven(t *testing.T, p *page.Page, example string) {
	home, err := reference.Home()
	succeed(t, err)
	p.Env = append(p.Env, "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
		"MAVEN_OPTS="+os.Getenv("MAVEN_OPTS")+" -Dmaven.repo.local="+filepath.Join(home, "maven-example-"+example))
}

// runExample runs the page of a language: the program on a plain broker, and then on a secured one,
// which it leaves running. The function finish waits for the end of the program.
func runExample(p *page.Page, program string, finish func(*page.Job)) {
	plain := p.Start("gregor up").PrintsAsShown()
	finish(p.Start(program))
	plain.Interrupt()

	p.Start("gregor up --secure").PrintsAsShown()
	finish(p.Start(program))
	p.Rest()
	offsets := "gregor consumer-groups --bootstrap-server $BROKER --command-config $ADMIN --describe --group billing"
	p.Sh(offsets + ` | awk '$2 == "orders" { committed += $4 } END { exit committed != 3 }'`)
}

// checkUsualErrors makes each mistake under "Usual errors" in docs/applications/connect.md, and
// checks that the program prints what that page says of the client.
func checkUsualErrors(t *testing.T, p *page.Page, client, program string) {
	p.Sh(`gregor secure --dir other-cluster
		admin="--bootstrap-server $BROKER --command-config $ADMIN"
		for user in guest writer; do
			gregor configs $admin --alter --entity-type users --entity-name $user --add-config-file $SECURE/clients/shop.user
		done
		gregor acls $admin --add --allow-principal User:guest --producer --topic other
		gregor acls $admin --add --allow-principal User:writer --operation Write --operation Read --topic orders`)
	const login = `export KAFKA_BOOTSTRAP_SERVERS=$BROKER KAFKA_USERNAME=shop KAFKA_CA_FILE=$SECURE/ca.pem
		export KAFKA_PASSWORD=$(sed 's/.*password=//' $SECURE/clients/shop.user)`
	errorsPage := page.Read(t, "docs/applications/connect.md")
	for _, mistake := range []struct{ heading, command string }{
		{"Nothing listens at the address", "KAFKA_BOOTSTRAP_SERVERS=localhost:9099"},
		{"The client does not use TLS", "unset KAFKA_USERNAME"},
		{"The client does not trust the certificate", "KAFKA_CA_FILE=other-cluster/ca.pem"},
		{"The login is refused", "KAFKA_PASSWORD=wrong"},
		{"The user may not use the topic", "KAFKA_USERNAME=guest"},
		{"The user may not join the group", "KAFKA_USERNAME=writer"},
	} {
		pattern := "### " + mistake.heading + "\n[^#]*\\| (?:" + client + "|all) \\| `(.*)` \\|"
		row := regexp.MustCompile(pattern).FindStringSubmatch(errorsPage)
		if row == nil {
			t.Fatalf("the page has no row for %s under %q", client, mistake.heading)
		}
		p.Background(login + "\n" + mistake.command + "\n" + program).Prints(strings.Split(row[1], "…")...).Kill()
	}
}
