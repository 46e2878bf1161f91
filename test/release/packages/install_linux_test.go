package packages

import (
	"crypto/rand"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"
)

const local = "localhost:9092"

func TestDeb(t *testing.T) {
	m := lifeOfPackage(t, ".deb", "dpkg --force-confold -i", "dpkg -r gregor", "/etc/gregor/server.properties")
	m.sh("dpkg --purge gregor; test ! -e /etc/gregor; test -d /var/lib/gregor/data/t-0")
}

// TestRPM passes --nodeps because it runs on Debian. There useradd is installed, but is not listed
// in the rpm database.
func TestRPM(t *testing.T) {
	lifeOfPackage(t, ".rpm", "rpm --nodeps -U", "rpm -e gregor", "/etc/gregor/server.properties.rpmsave")
}

func lifeOfPackage(t *testing.T, format, install, remove, keptConfig string) *machine {
	begin(t)
	m := newMachine(t, "debian", debian(t))
	m.write("/usr/bin/kafka-configs", "#!/bin/sh\necho another program\n")
	m.sh(install + " " + m.receive(dist(), format))
	m.sh("systemd-analyze verify gregor.service gregor-zookeeper.service", `^$`)
	m.sh("stat -c '%U:%G %a' /etc/gregor/server.properties /var/lib/gregor", `^root:gregor 640\ngregor:gregor 750\n$`)
	m.sh("ls $(grep -ho '/usr/lib/gregor[a-z/.]*[a-z]' /etc/gregor/* /usr/lib/systemd/system/gregor*)")
	m.sh("systemctl enable gregor; echo log.retention.hours=17 >>/etc/gregor/server.properties")
	zookeeper, broker := m.startUnit("gregor-zookeeper").expect("READY=1"), m.startUnit("gregor").expect("READY=1")
	user := m.as("nobody")
	user.sh("kafka-topics.sh --version; zookeeper-shell.sh localhost:2181 create /kept", `^4\.4\.0\n`)
	user.produce(local, "old")
	user.tutorial()

	m.sh(install+" "+m.receive(nextRelease(t), format)+"; gregor version; systemctl is-enabled gregor; cat /etc/gregor/*.properties",
		nextVersion, "hours=17", "a new default")
	user.sh("kafka-topics --version; kafka-configs", `^4\.4\.0\nanother program`)
	user.produce(local, "upgraded")
	broker.stop()
	zookeeper.stop()
	zookeeper, broker = m.startUnit("gregor-zookeeper").expect("READY=1"), m.startUnit("gregor").expect("READY=1")
	user.consume(local, "old", "upgraded")
	user.sh("zookeeper-shell.sh localhost:2181 ls /", "kept")
	broker.stop()
	zookeeper.stop()

	// A disk that is not mounted does not begin a new cluster.
	m.sh("mv /var/lib/gregor/data /var/lib/unmounted")
	m.startUnit("gregor").await("mount the disk")
	m.sh("test ! -e /var/lib/gregor/data; mv /var/lib/unmounted /var/lib/gregor/data")

	// The first node of a new cluster is not ready, and says why.
	m.sh("cat /usr/lib/gregor/config/kraft/server1.properties >>/etc/gregor/server.properties")
	m.startUnit("gregor").expect("STATUS=starting: .*waiting for the other voters").stop()

	m.sh(remove + "; grep hours=17 " + keptConfig + "; test -d /var/lib/gregor/data/t-0; id gregor")
	m.sh("find /usr /etc/systemd -name '*gregor*' -o -name 'kafka*' -o -name 'zookeeper*' -o -lname '*gregor'",
		`^/usr/bin/kafka-configs\n$`)
	return m
}

func TestArchive(t *testing.T) {
	begin(t)
	m := newMachine(t, "debian", debian(t))
	m.env = []string{"PATH=/opt/gregor/bin:/usr/bin"}
	user := m.as("nobody")
	install := func(dir string) *process {
		m.sh("rm -rf /opt/gregor; mkdir /opt/gregor; tar -C /opt/gregor --strip-components=1 -xf " + m.receive(dir, ".tar.gz"))
		return user.start("sh", "-c", "cd /opt/gregor; exec bin/kafka-server-start.sh config/server.properties").await(`\[node\] started`)
	}
	broker := install(dist())
	user.sh("cd /opt/gregor; test -r docs/applications/python.md -a -r examples/python/orders.py")
	user.produce(local, "old")
	user.tutorial()
	broker.stop(0)
	broker = install(nextRelease(t))
	user.sh("gregor version", nextVersion)
	user.consume(local, "old")
	broker.stop(0)

	// Remove everything but the binary. The example commands that it prints must still work.
	m.sh("mv /opt/gregor/bin/gregor /usr/bin; rm -r /opt/gregor")
	user.tutorial()
	broker = user.start("gregor", "up", "--data", "/tmp/up").await("Ctrl-C")
	advice := regexp.MustCompile(`(?m)^  .*--topic hello.*`).FindAllString(broker.Out.String(), -1)
	user.sh(strings.Join(advice, "\n")+" --max-messages 1", "hello, world")
	m.sh("gregor links; kafka-topics --version; kafka-topics.sh --list --bootstrap-server "+local, "\nhello\n")
	broker.stop(0)
}

// receive copies a release package, such as the .deb or .rpm, to the machine. It returns the path
// there.
func (m *machine) receive(dir, format string) string {
	host(m.t, m.root, `cp "$1" "tmp/package$2"`, artifact(m.t, dir, platform+format), format)
	return "/tmp/package" + format
}

// service is a process that was started according to its systemd unit file. The test plays the role
// of systemd, and receives the sd_notify messages on the socket.
type service struct {
	*process
	socket net.PacketConn
}

func (m *machine) startUnit(name string) *service {
	unit := map[string]string{}
	for line := range strings.Lines(read(m.t, m.root+"/usr/lib/systemd/system/"+name+".service")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		unit[key] = value
	}
	s := &service{}
	m.do(func() (err error) {
		s.socket, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: "@" + rand.Text()})
		return err
	})
	m.t.Cleanup(func() { s.socket.Close() })
	s.process = m.as(unit["User"]).start("NOTIFY_SOCKET="+s.socket.LocalAddr().String(), "sh", "-ec",
		"umask "+unit["UMask"]+"; cd "+unit["WorkingDirectory"]+"; exec "+unit["ExecStart"])
	return s
}

// expect waits for an sd_notify message that matches the pattern. Only STATUS= messages may precede
// it.
func (s *service) expect(pattern string) *service {
	s.t.Helper()
	check(s.t, s.socket.SetDeadline(time.Now().Add(patience)))
	for message, want := make([]byte, 4096), regexp.MustCompile(pattern); ; {
		n, _, err := s.socket.ReadFrom(message)
		check(s.t, err)
		if want.Match(message[:n]) {
			return s
		}
		if !strings.HasPrefix(string(message), "STATUS=") {
			s.t.Fatalf("%q, want %s\n%s", message[:n], pattern, s.Out.String())
		}
	}
}

func (s *service) stop() {
	s.t.Helper()
	s.process.stop(0)
	s.expect("STOPPING=1")
}
